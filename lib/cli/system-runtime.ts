/** The Runtime of a real machine: its clock, environment, network and processes. */
import { systemClock } from '../util/clock.ts';
import { uptime } from 'node:os';
import { once } from '../util/once.ts';
import type { ExecRequest, ExecResult, Runtime } from '../model/runtime.ts';
import { waitingFor } from '../util/waits.ts';

/** The PATH for cron jobs, which often have none. It covers `ping` and plugins. */
const FALLBACK_PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';

const loadProbe = once(() => import('../observe/checks/probe.ts'));

/** The real runtime. Its parts are loaded lazily, because cron starts the program every minute. */
export function systemRuntime(env: Runtime['env'] = process.env): Runtime {
  const path = env['PATH'];
  const deps = {
    clock: systemClock,
    exec: (request: ExecRequest) => runCheck(request, env),
    path: path === undefined || path === '' ? FALLBACK_PATH : path,
  };
  return {
    clock: systemClock,
    env,
    randomHex: (bytes) => Buffer.from(crypto.getRandomValues(new Uint8Array(bytes))).toString('hex'),
    dispatcher: async (endpoint, tls) => {
      const { endpointDispatcher } = await import('../system/dispatcher.ts');
      return endpointDispatcher(endpoint, tls);
    },
    httpDispatcher: async () => {
      const { plainDispatcher } = await import('../system/dispatcher.ts');
      return plainDispatcher();
    },
    certificate: async (endpoint, options) => {
      const { readCertificate } = await import('../observe/certificate.ts');
      const shown = readCertificate(endpoint, { clock: systemClock, ...options });
      return waitingFor(`the certificate of ${endpoint}`, shown);
    },
    probe: async (spec, signal) =>
      waitingFor(`${spec.label} to respond`, (await loadProbe()).runProbe(spec, deps, signal), 'check'),
    slots: async () => {
      const { findFping, FPING_SLOTS } = await import('../observe/probes/fping.ts');
      return findFping(deps.path) === undefined ? {} : { pings: FPING_SLOTS };
    },
    exec: async (request) =>
      waitingFor(`${request.file} to finish`, (await import('../system/exec.ts')).execFile(request)),
    mail: async (request, limitMs, signal) => {
      const { sendMail } = await import('../tell/notify/mail.ts');
      return sendMail(request, limitMs, signal);
    },
    detach: async (argv, variables) => {
      const { detachProcess } = await import('../system/detach.ts');
      return detachProcess(argv, { ...env, ...variables });
    },
    machine: async () => ({
      ...(await import('../system/own-addresses.ts')).hostAddresses(),
      upMs: uptime() * 1000,
    }),
    route: async (host) => {
      const { readRoute } = await import('../system/routes.ts');
      return waitingFor(`the address of ${host}`, readRoute(host, systemClock));
    },
    shell: async (request) => {
      const { rootShell } = await import('../shell/ssh.ts');
      return waitingFor(`the root shell on ${request.node}`, rootShell(request, deps));
    },
  };
}

/** Runs an exec check of the inventory. */
async function runCheck(request: ExecRequest, env: Runtime['env']): Promise<ExecResult> {
  const { whyUnsafeToRun } = await import('../inventory/resolve/programs.ts');
  const failure = whyUnsafeToRun(request.file, env);
  if (failure !== null) return { exitCode: null, stdout: '', stderr: '', failure };
  const { execFile } = await import('../system/exec.ts');
  return execFile(request);
}
