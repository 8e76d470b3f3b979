/**
 * The node setting that delays `startall` at every boot. In that time ProxWarden turns off the onboot of failed-over
 * originals.
 */
export const ONBOOT_DELAY_KEY = 'startall-onboot-delay';
export const ONBOOT_DELAY_SECONDS = 120;

/** The command that sets the delay, for root on the node. 0 removes it. */
export function onbootDelayCommand(seconds: number): string {
  return `pvenode config set ${seconds === 0 ? `--delete ${ONBOOT_DELAY_KEY}` : `--${ONBOOT_DELAY_KEY} ${seconds}`}`;
}
