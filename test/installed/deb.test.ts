/** Tests the content of the Debian package, and that the program runs where it is unpacked. */

import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { test } from 'node:test';

const skip = spawnSync('dpkg-deb', ['--version']).status !== 0 && 'needs dpkg-deb';

test(
  'the Debian package is reproducible, and contains the program and the manual but no timer',
  { skip },
  (t) => {
    const folder = mkdtempSync(join(tmpdir(), 'proxwarden-deb-'));
    t.after(() => rmSync(folder, { recursive: true, force: true }));
    const run = (file: string, ...words: string[]): string =>
      execFileSync(file, words, {
        encoding: 'utf8',
        env: { PATH: process.env['PATH'], HOME: folder },
      }).trim();
    const deb = run('bash', 'scripts/package/deb.sh', folder);
    const bytes = readFileSync(deb);
    assert.ok(bytes.length < 2_000_000, `${bytes.length} bytes`);
    run('bash', 'scripts/package/deb.sh', folder);
    assert.ok(bytes.equals(readFileSync(deb)));

    const root = join(folder, 'root');
    run('dpkg-deb', '--raw-extract', deb, root);
    const version = run(join(root, 'usr/bin/proxwarden'), '--version');
    const time = run('env', 'TZ=UTC', 'git', 'log', '-1', '--format=%cd', '--date=format-local:%Y%m%d%H%M%S');
    assert.equal(run('dpkg-deb', '--field', deb, 'Version'), `${version}+${time}`);
    assert.match(run('dpkg-deb', '--field', deb, 'Depends'), /^nodejs \(>= 20\.19\)/);
    assert.match(readFileSync('package.json', 'utf8'), /"node": ">=20\.19"/);
    const files = run('find', root, '-type', 'f', '-printf', '%P\n').split('\n');
    assert.deepEqual(
      files.filter((file) => !/^(DEBIAN|usr\/lib\/proxwarden|usr\/share)\//.test(file)),
      [],
    );
    assert.ok(!files.some((file) => /\.(timer|service)$/.test(file)));
    for (const script of ['postinst', 'prerm', 'postrm']) {
      assert.equal(statSync(join(root, 'DEBIAN', script)).mode & 0o777, 0o755);
      run('sh', '-n', join(root, 'DEBIAN', script));
    }
    const clone = join(folder, 'clone');
    run('git', 'init', '--quiet', clone);
    run(join(root, 'usr/bin/proxwarden'), 'workflows', '--inventory', clone);
    assert.equal(run('node', join(clone, '.github/proxwarden/proxwarden.js'), '--version'), version);
    const doc = join(root, 'usr/share/doc/proxwarden');
    for (const page of [
      'README.md',
      ...readdirSync('docs', { recursive: true, encoding: 'utf8' }).flatMap((file) =>
        file.endsWith('.md') ? `docs/${file}` : [],
      ),
    ])
      for (const [, link = ''] of readFileSync(join(doc, page), 'utf8').matchAll(/\]\(([^)#\s]+)/g))
        if (!link.startsWith('http'))
          assert.ok(existsSync(join(doc, dirname(page), link)), `${page}: ${link}`);
  },
);
