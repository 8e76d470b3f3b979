/** Real servers with nearly their default settings. The commands run as root in /run, which is private and empty. */

export const HOST = '10.0.0.101';

export interface Service {
  readonly programs: readonly string[];
  readonly files?: Readonly<Record<string, string>>;
  readonly prepare?: string;
  /** Stays in the foreground. It is frozen and killed with its children. */
  readonly server: string;
  /** A web server in front of it, which keeps running. */
  readonly proxy?: string;
  /** Succeeds if it is served. */
  readonly client: string;
  /** Makes the server take some seconds for its next responses. */
  readonly slowDown?: string;
  /** A check that the owner writes in response to the REVIEW comment. */
  readonly reviewed?: unknown;
  /** A check that the server turns away. */
  readonly denied?: unknown;
  /** A check whose polls lock the client out. */
  readonly harmful?: unknown;
}

const AS_NOBODY = 'setpriv --reuid=65534 --regid=65534 --clear-groups';
const MYSQL_OPTIONS = '--no-defaults --user=root --datadir=/run/data';
const POSTGRES = '$(ls -d /usr/lib/postgresql/*/bin | tail -1)';
const PHP_FPM = '$(ls /usr/sbin/php-fpm* | tail -1)';
const MARIADB_OPTIONS = '--no-defaults --user=root --datadir=/run/data --innodb-log-file-size=4M';
const site = (name: string) => ({ http: { url: `https://${HOST}/`, site: name, insecure: true } });

export const SERVICES = {
  'nginx with php-fpm': {
    programs: ['nginx', PHP_FPM, 'curl'],
    files: {
      'login.php': '<?php if (@filemtime("/run/slow") > time() - 8) sleep(4); echo "wel" . "come";',
      'fpm.conf':
        '[global]\nerror_log = /run/fpm.log\n[www]\nuser = nobody\nlisten = 127.0.0.1:9001\npm = static\npm.max_children = 2\n',
      'nginx.conf': `daemon off; events {} http { access_log off; server {
        location = / { return 302 /login; }
        location /private { deny all; }
        location /login {
          include /etc/nginx/fastcgi_params; fastcgi_param SCRIPT_FILENAME /run/login.php; fastcgi_pass 127.0.0.1:9001;
        } } }`,
    },
    server: `${PHP_FPM} -F -y /run/fpm.conf`,
    proxy: 'nginx -e stderr -c /run/nginx.conf',
    client: `curl -sSfL http://${HOST}/ | grep welcome`,
    denied: { http: `http://${HOST}/private` },
    slowDown: 'touch slow',
  },
  'an application behind Caddy': {
    programs: ['caddy', 'busybox', 'curl'],
    files: {
      'index.html': 'welcome',
      Caddyfile:
        '{\nadmin off\nskip_install_trust\n}\ncloud.test {\ntls internal\nreverse_proxy 127.0.0.1:5000\n}\n',
    },
    server: 'busybox httpd -f -p 127.0.0.1:5000',
    proxy: 'caddy run',
    client: `curl -sSfk --resolve cloud.test:443:${HOST} https://cloud.test/ | grep welcome`,
    reviewed: site('cloud.test'),
    denied: site('renamed.test'),
  },
  'a BusyBox CGI page': {
    programs: ['busybox', 'curl'],
    files: { 'index.cgi': '#!/bin/sh\necho Content-Type: text/plain\necho\necho welcome\n' },
    prepare: 'install -D index.cgi cgi-bin/index.cgi',
    server: 'busybox httpd -f',
    client: `curl -sSf http://${HOST}/ | grep welcome`,
  },
  PostgreSQL: {
    programs: [`${POSTGRES}/postgres`],
    prepare: `${AS_NOBODY} ${POSTGRES}/initdb -N -U app data && echo host all all all trust >data/pg_hba.conf`,
    server: `${AS_NOBODY} ${POSTGRES}/postgres -D data -h ${HOST} -k /run`,
    client: `${POSTGRES}/psql -h ${HOST} -U app -c 'select 1' postgres`,
  },
  MariaDB: {
    programs: ['mariadbd', 'mariadb-install-db', 'mariadb'],
    files: { 'users.sql': "CREATE USER app@'%';\n" },
    prepare: `mariadb-install-db ${MARIADB_OPTIONS} --skip-test-db --force`,
    server: `mariadbd ${MARIADB_OPTIONS} --socket=/run/socket --init-file=/run/users.sql`,
    client: `mariadb --no-defaults -h ${HOST} -u app -e 'select 1'`,
    harmful: { tcp: `${HOST}:3306` },
  },
  MySQL: {
    programs: ['mysqld', 'mysql_config_editor', 'mysql'],
    files: { 'users.sql': "CREATE USER app@'%';\n" },
    prepare: `mysqld ${MYSQL_OPTIONS} --initialize-insecure`,
    server: `mysqld ${MYSQL_OPTIONS} --mysqlx=0 --socket=/run/socket --init-file=/run/users.sql`,
    client: `mysql --no-defaults -h ${HOST} -u app -e 'select 1'`,
    harmful: { tcp: `${HOST}:3306` },
  },
  Redis: {
    programs: ['redis-server', 'redis-cli'],
    server: 'redis-server --protected-mode no --enable-debug-command yes',
    slowDown: `redis-cli -h ${HOST} debug sleep 6 >/dev/null 2>&1 &
      while timeout 0.5 redis-cli -h ${HOST} ping; do kill -0 $! || break; done`,
    client: `redis-cli -h ${HOST} ping | grep PONG`,
  },
  Mosquitto: {
    programs: ['mosquitto', 'mosquitto_pub'],
    files: { 'mosquitto.conf': 'listener 1883\nallow_anonymous true\n' },
    server: 'mosquitto -c mosquitto.conf',
    client: `mosquitto_pub -h ${HOST} -q 1 -t lamp -m on`,
  },
  dnsmasq: {
    programs: ['dnsmasq', 'busybox'],
    server: `dnsmasq -k -C /dev/null --bind-interfaces --listen-address=${HOST} --host-record=nas.test,10.0.0.9`,
    client: `busybox nslookup -type=a nas.test ${HOST} | grep 10.0.0.9`,
  },
  OpenSSH: {
    programs: ['sshd', 'ssh'],
    files: { sshd_config: 'HostKey /run/key\nAuthorizedKeysFile /run/key.pub\nStrictModes no\n' },
    // Since 9.8, each poll costs a penalty of one second. That expires between real polls, but not between these.
    prepare: `mkdir -m 755 sshd && ssh-keygen -q -t ed25519 -N '' -f key &&
      if sshd -T -f sshd_config | grep persourcepenalties; then echo PerSourcePenalties noauth:0 >>sshd_config; fi`,
    server: '/usr/sbin/sshd -D -e -f /run/sshd_config',
    client: `ssh -F none -i key -o BatchMode=yes -o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null ${HOST} true`,
  },
} satisfies Record<string, Service>;
