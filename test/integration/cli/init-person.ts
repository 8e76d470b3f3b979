/** Runs `init` in this process, with scripted answers to its prompts. */

import assert from 'node:assert/strict';
import { setMaxListeners } from 'node:events';
import { join } from 'node:path';
import { systemRuntime } from '../../../lib/cli/system-runtime.ts';
import type { Prompter } from '../../../lib/cli/terminal/prompt.ts';
import type { InitContext, InitFlags } from '../../../lib/features/setup/cli/init/types.ts';
import { TOKEN } from './init-cluster.ts';

/** Answers the prompts in order. An additional prompt fails the test. */
export function person(...answers: (string | boolean)[]): Prompter & { readonly questions: string[] } {
  const questions: string[] = [];
  const next = (question: string): string | boolean => {
    questions.push(question);
    const answer = answers.shift();
    assert.ok(answer !== undefined, `unexpected prompt: ${question}`);
    return answer;
  };
  return {
    questions,
    ask: (question, fallback) => Promise.resolve(String(next(question)) || (fallback ?? '')),
    secret: (question) => Promise.resolve(String(next(question))),
    confirm: (question) => Promise.resolve(next(question) === true),
  };
}

const FLAGS: InitFlags = {
  endpoint: [],
  token: 'env:TOKEN',
  fingerprint: undefined,
  ca: undefined,
  systemRoots: false,
  cluster: undefined,
  backupStorage: undefined,
  restoreStorage: undefined,
  ports: [],
  skipPorts: true,
  dryRun: false,
  passwordFile: undefined,
  tokenFile: undefined,
  yes: false,
  auto: false,
};

export type Setting = InitContext & { told: string };

/** With the inventory in `dir`, and the state beside it. */
export function setting(
  dir: string,
  flags: Partial<InitFlags>,
  asker: Prompter | null = null,
  { env = { TOKEN }, cwd = dir }: { env?: Record<string, string>; cwd?: string } = {},
): Setting {
  const { signal } = new AbortController();
  setMaxListeners(0, signal);
  const made = {
    flags: { ...FLAGS, ...flags },
    dir,
    stateDir: join(dir, '..', 'state'),
    invocation: {
      runtime: { ...systemRuntime(), env },
      io: { out: () => undefined, err: () => undefined, tty: false, columns: 100 },
      signal,
      cwd,
    },
    asker,
    told: '',
    log: (text: string) => void (made.told += `${text}\n`),
  };
  return made;
}
