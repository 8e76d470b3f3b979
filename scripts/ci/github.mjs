// GitHub API calls for the workflow scripts, using the job's own token:
//   comment MARKER FILE        create or update one comment on the event's pull request
//   pull-request BRANCH FILE   create or update the branch's pull request, or an issue if jobs may not open one
//   issue MARKER FILE          create or update one open issue
//   settle BRANCH              close the pull request and the issue
import { readFileSync } from 'node:fs';

const { GITHUB_API_URL, GITHUB_REPOSITORY = '', GITHUB_TOKEN, GITHUB_EVENT_PATH = '' } = process.env;
const TITLE = 'Guests are not on their home nodes';
const [, , what = '', key = '', file] = process.argv;
const [owner = ''] = GITHUB_REPOSITORY.split('/');
const body = file === undefined ? '' : `<!-- ${key} -->\n${readFileSync(file, 'utf8')}`.slice(0, 65_000);

/**
 * The fields of a comment, issue or pull request that this script reads.
 * @typedef {{ id: number, number: number, body?: string, user?: { type: string }, pull_request?: unknown }} Thing
 */

/**
 * Sends a request to the repository's API. Exits the process on an error status, unless that status is expected.
 * @param {string} method
 * @param {string} path
 * @param {object} [json]
 * @param {readonly number[]} [expected]
 * @returns {Promise<any>}
 */
async function ask(method, path, json, expected = []) {
  const answer = await fetch(`${GITHUB_API_URL}/repos/${GITHUB_REPOSITORY}${path}`, {
    method,
    signal: AbortSignal.timeout(30_000),
    headers: {
      accept: 'application/vnd.github+json',
      authorization: `Bearer ${GITHUB_TOKEN}`,
      'user-agent': 'proxwarden',
    },
    ...(json === undefined ? {} : { body: JSON.stringify(json) }),
  });
  if (answer.ok) return answer.json();
  if (expected.includes(answer.status)) return null;
  console.error(`GitHub returned status ${answer.status} for ${method} ${path}`);
  process.exit(1);
}

/**
 * The first matching item of a paginated list.
 * @param {string} path
 * @param {(one: Thing) => boolean} fits
 * @returns {Promise<Thing | undefined>}
 */
async function find(path, fits) {
  for (let page = 1; page <= 20; page += 1) {
    /** @type {Thing[]} */
    const list = await ask('GET', `${path}${path.includes('?') ? '&' : '?'}per_page=100&page=${page}`);
    const found = list.find(fits);
    if (found !== undefined || list.length < 100) return found;
  }
  return undefined;
}

/** @param {Thing} one */
const ours = (one) => one.body?.startsWith(`<!-- ${key} -->`) === true && one.user?.type === 'Bot';
/** @returns {Promise<Thing | undefined>} */
const openPull = async () =>
  (await ask('GET', `/pulls?state=open&head=${owner}:${encodeURIComponent(key)}&per_page=100`))[0];
const openIssue = () => find('/issues?state=open', (one) => one.pull_request === undefined && ours(one));

async function comment() {
  const { pull_request, workflow_run, repository } = JSON.parse(readFileSync(GITHUB_EVENT_PATH, 'utf8'));
  // A workflow_run event lists only pull requests from the repository itself.
  const pull = pull_request ?? workflow_run.pull_requests[0];
  if (pull_request !== undefined && pull.head.repo?.full_name !== repository.full_name) {
    console.log('cannot comment on a pull request from a fork; see the job summary');
    return;
  }
  const there = await find(`/issues/${pull.number}/comments`, ours);
  if (there === undefined) await ask('POST', `/issues/${pull.number}/comments`, { body });
  else if (there.body !== body) await ask('PATCH', `/issues/comments/${there.id}`, { body });
}

async function issue() {
  const there = await openIssue();
  if (there === undefined) await ask('POST', '/issues', { title: TITLE, body });
  else if (there.body !== body) await ask('PATCH', `/issues/${there.number}`, { body });
}

async function pullRequest() {
  const there = await openPull();
  if (there !== undefined) {
    if (there.body !== body) await ask('PATCH', `/pulls/${there.number}`, { body });
    return;
  }
  const { default_branch: base } = await ask('GET', '');
  // 403, 422: "GitHub Actions is not permitted to create or approve pull requests", a setting of the repository.
  if ((await ask('POST', '/pulls', { title: TITLE, body, base, head: key }, [403, 422])) !== null) return;
  console.log('the repository does not allow jobs to open pull requests; opening an issue instead');
  await issue();
}

async function settle() {
  for (const there of [await openPull(), await openIssue()])
    if (there !== undefined) await ask('PATCH', `/issues/${there.number}`, { state: 'closed' });
}

/** @type {Record<string, () => Promise<void>>} */
const verbs = { comment, issue, 'pull-request': pullRequest, settle };
const verb = verbs[what];
if (verb === undefined) throw new Error(`${what} is not one of ${Object.keys(verbs).join(', ')}`);
await verb();
