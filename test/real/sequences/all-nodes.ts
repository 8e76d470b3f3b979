/** A cluster with no other host: two commands on the first node, which then fails. */

import assert from 'node:assert/strict';
import { DEFAULT_SETUP, failOver, inbox, initAnswers, paste } from '../default-setup.ts';
import { exposeDevices, installDeb, PURGE, run } from '../on-nodes.ts';
import { Sequence } from '../sequence.ts';

const FILES = '/etc/pve/priv/proxwarden/inventory/*.yaml';

export const allNodes = new Sequence('all-nodes', { ...DEFAULT_SETUP, topologies: ['three'] }, async (t) => {
  const { nodes, step } = t;
  const [home, second, last = second] = nodes;
  const web = await t.createContainer('web', { node: home });

  await step('apt install and init', async () => {
    await installDeb(t, [home]);
    for (const node of [second, last]) t.defer(async () => void (await paste(t, node, PURGE)));
    const { output } = await run(t, home, 'init', { answers: initAnswers(t, await exposeDevices(t)) });
    assert.match(output, /1 of 1 guest (is ready|may recover)/);
    assert.doesNotMatch(output, /Address of|Password of|from all nodes\?|test restore now|plugs now/);
  });

  await step('init --new-token and init --add, on another node', async () => {
    const answers = initAnswers(t, '');
    await paste(t, second, 'rm /etc/pve/priv/proxwarden/*.token');
    await run(t, second, 'init --new-token', { answers });
    const wiki = await t.createContainer('wiki', { node: second });
    await t.until('the cluster lists wiki as running', async () =>
      (await t.cluster.guests()).some(({ vmid, status }) => vmid === wiki.vmid && status === 'running'),
    );
    await run(t, second, 'init --add wiki', { answers });
    await run(t, last, 'check wiki');
  });

  const received = inbox(t);
  const failback = await failOver(t, web);
  assert.equal(received().match(new RegExp(`^${home} is down`, 'gm'))?.length, 1);

  await step('web is renamed, and the command in the notification moves it back', async () => {
    await paste(t, second, `sed -i 's/^  web:/  site:/' ${FILES}`);
    await run(t, home, failback.replace('web', 'site'), { answers: [[/Continue\?/, 'yes']] });
    await web.expect({ node: home, vmid: web.vmid, marker: 'on the copy' });
  });

  await step('init --all-nodes adds a node that the inventory lacks', async () => {
    const address = t.site.nodes.at(-1)?.address ?? '';
    const mentions = `cat ${FILES} | grep -v '^ *#' | sed 's/ #.*//' | grep -cE '\\b(${last}|${address})\\b' || true`;
    const before = await paste(t, home, mentions);
    const block = String.raw`s/^  ${last}:.*\n(    .*\n)*//m`;
    const items = String.raw`s/^ *- .*# ${last}\b.*\n|^ *- .*${address}:.*\n|, ${last}\b|\b${last}, //mg`;
    await paste(
      t,
      home,
      `for f in ${FILES}; do t=$(perl -0pe '${block}; ${items}' $f) && echo "$t" >$f; done`,
    );
    assert.equal((await paste(t, home, mentions)).trim(), '0');
    await run(t, home, 'init --all-nodes');
    assert.equal(await paste(t, home, mentions), before);
  });

  await step('apt remove on each node', async () => {
    const remove = (node: string): Promise<string> => paste(t, node, 'apt-get remove -y proxwarden');
    for (const node of [home, second]) assert.match(await remove(node), /still protects the cluster/);
    await run(t, last, 'check');
    assert.match(await remove(last), /last node[^]*stay protected[^]*site: \S+vzdump/);
    for (const node of nodes)
      assert.equal(await paste(t, node, "find /etc/systemd /usr/bin -name 'proxwarden*'"), '');
  });
});
