// Ends the process on a Node.js that is too old. Import it before any package. The bundle starts with this text, too.

// An installation that works on an earlier 20.x must not stop at an upgrade.
if (Number.parseInt(process.versions.node, 10) < 20) {
  console.error(
    `proxwarden: Node.js 20.19 or newer is required, but ${process.execPath} is ${process.versions.node}`,
  );
  console.error('  Install a newer Node.js, and put its directory first in PATH, also in your crontab.');
  process.exit(2);
}
