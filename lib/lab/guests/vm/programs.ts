/** The few programs that the guest agent can run in the lab's VMs. Like many minimal systems, they have no curl. */

import type { ServiceSpec } from '../../spec.ts';

/** The result of a program. */
export interface Ended {
  readonly exitcode: number;
  readonly out: string;
  readonly err: string;
}

interface Inside {
  /** The services that respond inside the guest, excluding broken ones. */
  readonly services: readonly ServiceSpec[];
  readonly linkDown: boolean;
}

/** Runs a program; null: it doesn't exist. `sh -c` runs a single command. */
export function runProgram(command: readonly string[], inside: Inside): Ended | null {
  const [program = '', ...args] = command;
  const ended = (exitcode: number, out = '', err = ''): Ended => ({ exitcode, out, err });
  switch (program.slice(program.lastIndexOf('/') + 1)) {
    case 'true':
    case 'cat':
      return ended(0);
    case 'id':
      return ended(0, 'uid=0(root) gid=0\n');
    case 'false':
      return ended(1);
    case 'sh':
    case 'bash': {
      const [, script = 'true', , ...rest] = args;
      const words = script === 'exec "$@"' ? rest : script.split(/\s+/);
      return runProgram(words, inside) ?? ended(127, '', `sh: ${words[0] ?? ''}: not found\n`);
    }
    case 'wget': {
      const [, host = '', port = '80'] =
        args
          .map((arg) => /^https?:\/\/([^/:]+)(?::(\d+))?/.exec(arg))
          .find((regExpExecArray) => regExpExecArray !== null) ?? [];
      const service = serviceAt(inside, host, port);
      if (typeof service === 'string')
        return ended(1, '', `can't connect to remote host (${host}): ${service}\n`);
      const showsHead = args.some((arg) => /^-[a-z]*S/.test(arg));
      return ended(0, service.body ?? '', showsHead ? '  HTTP/1.1 200 OK\n' : '');
    }
    case 'nc': {
      const [host = '', port = ''] = args.filter((arg) => !arg.startsWith('-')).slice(-2);
      const service = serviceAt(inside, host, port);
      return typeof service === 'string'
        ? ended(1, '', `nc: ${host} (${host}:${port}): ${service}\n`)
        : ended(0);
    }
    default:
      return null;
  }
}

/**
 * The service at an address, or the error. Without a link, the guest still reaches its own addresses, but no others.
 */
function serviceAt({ services, linkDown }: Inside, host: string, port: string): ServiceSpec | string {
  const isOwn = /^(127\.|localhost$|::1$)/.test(host) || services.some((service) => service.host === host);
  if (!isOwn) return linkDown ? 'No route to host' : 'Connection refused';
  return services.find((service) => service.port === Number(port)) ?? 'Connection refused';
}
