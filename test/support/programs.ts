import { accessSync, constants } from 'node:fs'
import { delimiter, join } from 'node:path'
import { root } from '../tidy/files.ts'

const condaFolder = 'node_modules/.cache/programs'
const chromiumNames = [
  'chromium',
  'chromium-browser',
  'google-chrome',
  'google-chrome-stable',
  'chrome'
]

interface Program {
  /** Names of the executable, in the order of preference. */
  readonly executables: readonly string[]
  /** Searched after the PATH. */
  readonly folders?: readonly string[]
  /** Environment variable with the path of the executable. It overrides the PATH. */
  readonly variable: string
  /** The Debian and Ubuntu package. `.ci/run` installs it. */
  readonly aptPackage?: string
  /** The conda-forge package, if Debian has none. `.ci/run` installs it too. */
  readonly condaPackage?: string
  /** A newer build in conda-forge, and its path there. newer-programs.test.ts installs it. */
  readonly newer?: { readonly condaPackage: string; readonly path: string }
  /** `.ci/run` installs it only for the long runs. */
  readonly isForLongTests?: boolean
  /** Undefined if the test needs Linux. */
  readonly macInstall?: string
}

/** The programs other than Node that integration tests need. */
const programs = {
  Firefox: {
    executables: ['firefox-esr', 'firefox'],
    variable: 'RINGSET_FIREFOX',
    aptPackage: 'firefox-esr',
    isForLongTests: true,
    macInstall: 'brew install --cask firefox'
  },
  Go: {
    executables: ['go'],
    variable: 'RINGSET_GO',
    condaPackage: 'go-nocgo',
    isForLongTests: true,
    macInstall: 'brew install go'
  },
  Dart: {
    executables: ['dart'],
    variable: 'RINGSET_DART',
    condaPackage: 'dart-sdk',
    macInstall: 'brew install dart-sdk'
  },
  'the library of SQLite': {
    executables: ['libsqlite3.so.0'],
    folders: ['/usr/lib/x86_64-linux-gnu', '/usr/lib/aarch64-linux-gnu'],
    variable: 'RINGSET_SQLITE',
    aptPackage: 'libsqlite3-0'
  },
  Java: {
    executables: ['java'],
    variable: 'RINGSET_JAVA',
    aptPackage: 'default-jdk-headless',
    isForLongTests: true
  },
  Gson: {
    executables: ['gson.jar'],
    folders: ['/usr/share/java'],
    variable: 'RINGSET_GSON',
    aptPackage: 'libgoogle-gson-java',
    isForLongTests: true
  },
  Spin: {
    executables: ['spin'],
    variable: 'RINGSET_SPIN',
    aptPackage: 'spin',
    macInstall: 'brew install spin'
  },
  gcc: {
    executables: ['gcc'],
    variable: 'RINGSET_GCC',
    aptPackage: 'gcc',
    macInstall: 'xcode-select --install'
  },
  // Spin compiles its verifier, which needs the headers of the C library.
  'the C library': {
    executables: ['gencat'],
    variable: 'RINGSET_GENCAT',
    aptPackage: 'libc6-dev',
    macInstall: 'xcode-select --install'
  },
  fish: {
    executables: ['fish'],
    variable: 'RINGSET_FISH',
    aptPackage: 'fish',
    macInstall: 'brew install fish'
  },
  bearerbox: {
    executables: ['bearerbox'],
    folders: ['/usr/sbin'],
    variable: 'RINGSET_BEARERBOX',
    aptPackage: 'kannel'
  },
  smsbox: {
    executables: ['smsbox'],
    folders: ['/usr/sbin'],
    variable: 'RINGSET_SMSBOX',
    aptPackage: 'kannel'
  },
  Janus: {
    executables: ['janus'],
    variable: 'RINGSET_JANUS',
    aptPackage: 'janus',
    isForLongTests: true
  },
  coturn: {
    executables: ['turnserver'],
    variable: 'RINGSET_COTURN',
    aptPackage: 'coturn',
    isForLongTests: true
  },
  nft: {
    executables: ['nft'],
    folders: ['/usr/sbin'],
    variable: 'RINGSET_NFT',
    aptPackage: 'nftables',
    isForLongTests: true
  },
  sipp: {
    executables: ['sipp'],
    variable: 'RINGSET_SIPP',
    aptPackage: 'sip-tester',
    isForLongTests: true
  },
  baresip: {
    executables: ['baresip'],
    variable: 'RINGSET_BARESIP',
    aptPackage: 'baresip-core',
    isForLongTests: true
  },
  Kamailio: {
    executables: ['kamailio'],
    folders: ['/usr/sbin'],
    variable: 'RINGSET_KAMAILIO',
    aptPackage: 'kamailio',
    isForLongTests: true
  },
  Apprise: {
    executables: ['apprise'],
    variable: 'RINGSET_APPRISE',
    aptPackage: 'apprise',
    isForLongTests: true
  },
  Perl: {
    executables: ['perl'],
    variable: 'RINGSET_PERL',
    aptPackage: 'perl',
    isForLongTests: true
  },
  "MaxMind's writer": {
    executables: ['Tree.so'],
    folders: ['x86_64', 'aarch64'].flatMap(machine =>
      [36, 38, 40].map(
        minor => `/usr/lib/${machine}-linux-gnu/perl5/5.${minor}/auto/MaxMind/DB/Writer/Tree`
      )
    ),
    variable: 'RINGSET_MMDB_WRITER',
    aptPackage: 'libmaxmind-db-writer-perl',
    isForLongTests: true
  },
  ffmpeg: {
    executables: ['ffmpeg'],
    variable: 'RINGSET_FFMPEG',
    aptPackage: 'ffmpeg',
    isForLongTests: true
  },
  zsh: {
    executables: ['zsh'],
    variable: 'RINGSET_ZSH',
    aptPackage: 'zsh',
    macInstall: 'brew install zsh'
  },
  Prometheus: {
    executables: ['prometheus'],
    variable: 'RINGSET_PROMETHEUS',
    aptPackage: 'prometheus',
    macInstall: 'brew install prometheus'
  },
  node_exporter: {
    executables: ['prometheus-node-exporter', 'node_exporter'],
    variable: 'RINGSET_NODE_EXPORTER',
    aptPackage: 'prometheus-node-exporter',
    macInstall: 'brew install node_exporter'
  },
  Alertmanager: {
    executables: ['prometheus-alertmanager', 'alertmanager'],
    variable: 'RINGSET_ALERTMANAGER',
    aptPackage: 'prometheus-alertmanager'
  },
  promtool: {
    executables: ['promtool'],
    variable: 'RINGSET_PROMTOOL',
    aptPackage: 'prometheus',
    macInstall: 'brew install prometheus'
  },
  nginx: {
    executables: ['nginx'],
    variable: 'RINGSET_NGINX',
    newer: { condaPackage: 'nginx=1.31', path: 'bin/nginx' },
    aptPackage: 'nginx',
    macInstall: 'brew install nginx'
  },
  'the stream module of nginx': {
    executables: ['ngx_stream_module.so'],
    folders: ['/usr/lib/nginx/modules'],
    variable: 'RINGSET_NGINX_STREAM',
    aptPackage: 'libnginx-mod-stream'
  },
  HAProxy: {
    executables: ['haproxy'],
    folders: ['/usr/sbin'],
    variable: 'RINGSET_HAPROXY',
    aptPackage: 'haproxy'
  },
  keepalived: {
    executables: ['keepalived'],
    folders: ['/usr/sbin'],
    variable: 'RINGSET_KEEPALIVED',
    aptPackage: 'keepalived'
  },
  ip: {
    executables: ['ip'],
    variable: 'RINGSET_IP',
    aptPackage: 'iproute2'
  },
  curl: {
    executables: ['curl'],
    variable: 'RINGSET_CURL',
    newer: { condaPackage: 'curl=8.23', path: 'bin/curl' },
    aptPackage: 'curl'
  },
  'systemd-analyze': {
    executables: ['systemd-analyze'],
    variable: 'RINGSET_SYSTEMD_ANALYZE',
    aptPackage: 'systemd'
  },
  PostgreSQL: {
    // Debian keeps the server binaries out of the PATH.
    executables: ['postgres'],
    folders: [18, 17, 16, 15, 14].map(version => `/usr/lib/postgresql/${version}/bin`),
    variable: 'RINGSET_POSTGRES',
    newer: { condaPackage: 'postgresql=18', path: 'bin/postgres' },
    aptPackage: 'postgresql',
    macInstall: 'brew install postgresql'
  },
  ejabberd: {
    executables: ['ejabberdctl'],
    folders: ['/usr/sbin'],
    variable: 'RINGSET_EJABBERD',
    aptPackage: 'ejabberd erlang-p1-pgsql',
    isForLongTests: true
  },
  PgBouncer: {
    executables: ['pgbouncer'],
    folders: ['/usr/sbin'],
    variable: 'RINGSET_PGBOUNCER',
    aptPackage: 'pgbouncer',
    macInstall: 'brew install pgbouncer'
  },
  ClickHouse: {
    executables: ['clickhouse-server'],
    folders: ['/usr/sbin'],
    variable: 'RINGSET_CLICKHOUSE',
    aptPackage: 'clickhouse-server'
  },
  Tinyproxy: {
    executables: ['tinyproxy'],
    variable: 'RINGSET_TINYPROXY',
    aptPackage: 'tinyproxy-bin',
    macInstall: 'brew install tinyproxy'
  },
  Squid: {
    executables: ['squid'],
    folders: ['/usr/sbin'],
    variable: 'RINGSET_SQUID',
    aptPackage: 'squid',
    macInstall: 'brew install squid'
  },
  aiosmtpd: {
    executables: ['aiosmtpd'],
    variable: 'RINGSET_AIOSMTPD',
    aptPackage: 'python3-aiosmtpd',
    macInstall: 'pipx install aiosmtpd'
  },
  NATS: {
    executables: ['nats-server'],
    folders: ['/usr/sbin'],
    variable: 'RINGSET_NATS',
    aptPackage: 'nats-server',
    macInstall: 'brew install nats-server'
  },
  mosquitto_pub: {
    executables: ['mosquitto_pub'],
    variable: 'RINGSET_MOSQUITTO_PUB',
    newer: { condaPackage: 'mosquitto=2.0.20', path: 'bin/mosquitto_pub' },
    aptPackage: 'mosquitto-clients',
    macInstall: 'brew install mosquitto'
  },
  mosquitto_sub: {
    executables: ['mosquitto_sub'],
    variable: 'RINGSET_MOSQUITTO_SUB',
    newer: { condaPackage: 'mosquitto=2.0.20', path: 'bin/mosquitto_sub' },
    aptPackage: 'mosquitto-clients',
    macInstall: 'brew install mosquitto'
  },
  etcd: {
    executables: ['etcd'],
    variable: 'RINGSET_ETCD',
    aptPackage: 'etcd-server',
    macInstall: 'brew install etcd'
  },
  Helm: {
    executables: ['helm'],
    variable: 'RINGSET_HELM',
    condaPackage: 'kubernetes-helm',
    macInstall: 'brew install helm'
  },
  Compose: {
    executables: ['docker-compose'],
    variable: 'RINGSET_COMPOSE',
    condaPackage: 'docker-compose',
    macInstall: 'brew install docker-compose'
  },
  'kube-apiserver': {
    executables: ['kube-apiserver'],
    variable: 'RINGSET_KUBE_APISERVER',
    condaPackage: 'kubernetes-server'
  },
  mmdebstrap: {
    executables: ['mmdebstrap'],
    variable: 'RINGSET_MMDEBSTRAP',
    aptPackage: 'mmdebstrap',
    isForLongTests: true
  },
  Python: {
    executables: ['python3'],
    variable: 'RINGSET_PYTHON',
    aptPackage: 'python3',
    macInstall: 'brew install python'
  },
  mypy: {
    executables: ['mypy'],
    variable: 'RINGSET_MYPY',
    aptPackage: 'mypy',
    macInstall: 'brew install mypy'
  },
  pip: {
    executables: ['pip3'],
    variable: 'RINGSET_PIP',
    aptPackage: 'python3-pip',
    isForLongTests: true
  },
  Pebble: { executables: ['pebble'], variable: 'RINGSET_PEBBLE', aptPackage: 'pebble' },
  SeaweedFS: {
    executables: ['weed'],
    variable: 'RINGSET_SEAWEEDFS',
    condaPackage: 'seaweedfs',
    macInstall: 'brew install seaweedfs'
  },
  Chromium: {
    executables: chromiumNames,
    variable: 'RINGSET_BROWSER',
    aptPackage: 'chromium',
    isForLongTests: true,
    macInstall: 'brew install --cask chromium'
  },
  // The whole browser can take its place.
  "Chromium's headless shell": {
    executables: ['chromium-headless-shell', ...chromiumNames],
    variable: 'RINGSET_BROWSER',
    aptPackage: 'chromium-headless-shell',
    macInstall: 'brew install --cask chromium'
  }
} satisfies Record<string, Program>

/** The path of a program. If it is missing, throws an error that says how to install it. */
export function programPath(name: keyof typeof programs, env = process.env): string {
  const program: Program = programs[name]
  const path = find(program, env)
  if (path !== undefined) return path
  const { variable, aptPackage, condaPackage, macInstall } = program
  const problem = env[variable]
    ? `${variable} is ${env[variable]}, which is not an executable`
    : 'it is not on the PATH'
  const onLinux = aptPackage
    ? `apt-get install ${aptPackage}`
    : `micromamba create -p ${condaFolder} -c conda-forge ${condaPackage}`
  const commands = [onLinux, macInstall].flatMap(command => (command ? `\`${command}\`` : []))
  throw new Error(
    `This test needs ${name}, but ${problem}. Install it with ${commands.join(' or ')}, ` +
      `or set ${variable} to its path.`
  )
}

/** Includes the programs of the long tests if `env` is that of a long run. */
export function missingPackages(kind: 'aptPackage' | 'condaPackage', env = process.env): string[] {
  const isLongRun = env.RINGSET_RUN !== undefined
  return Object.values<Program>(programs)
    .filter(program => (isLongRun || !program.isForLongTests) && find(program, env) === undefined)
    .flatMap(program => program[kind] ?? [])
}

/** The newer builds, each with the variable that selects it. */
export function newerBuilds(): { variable: string; condaPackage: string; path: string }[] {
  return Object.values<Program>(programs).flatMap(({ variable, newer }) =>
    newer ? { variable, ...newer } : []
  )
}

function find(
  { executables, variable, condaPackage, folders: others = [] }: Program,
  env: NodeJS.ProcessEnv
): string | undefined {
  const chosen = env[variable]
  if (chosen) return isExecutable(chosen) ? chosen : undefined
  const folders = [...(env.PATH ?? '').split(delimiter), ...others]
  if (condaPackage !== undefined) folders.unshift(join(root, condaFolder, 'bin'))
  return executables.flatMap(name => folders.map(folder => join(folder, name))).find(isExecutable)
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, /\.(so(\.\d+)?|jar)$/.test(path) ? constants.R_OK : constants.X_OK)
    return true
  } catch {
    return false
  }
}
