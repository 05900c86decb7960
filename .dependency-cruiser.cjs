const { globSync, readdirSync, readFileSync } = require('node:fs')
const { join } = require('node:path/posix')

const foldersIn = parent =>
  readdirSync(`${__dirname}/src/${parent}`, { withFileTypes: true })
    .filter(entry => entry.isDirectory())
    .map(({ name }) => `${parent}/${name}`)
const foundation = foldersIn('services/foundation')
/** The services for users that every program has. Of the services, they import the foundation. */
const userServices = ['files', 'team'].map(name => `services/${name}`)
const forUserServices = [
  'base',
  'routing-table',
  'protocol',
  'net',
  'control/config',
  ...foundation
]

/** What a part of the foundation needs in order to have routes at the entry point. */
const forRoutes = [
  'services/foundation/callers',
  'services/foundation/records',
  'services/foundation/routes',
  'services/foundation/sign-in'
]

/**
 * The layers of src/: the folders that each folder may import. All other imports are errors,
 * including type imports.
 * test/tidy checks that the packages form the layers of docs/architecture.md.
 */
const layers = {
  base: [],
  'routing-table': ['base'],
  protocol: ['base', 'routing-table'],
  limits: ['base', 'routing-table'],
  raft: ['base'],
  'raft/example': ['base', 'raft', 'raft/storage'],
  'raft/storage': ['base', 'raft'],
  'raft/testing': ['base', 'raft', 'raft/storage'],
  net: ['base', 'routing-table', 'protocol'],
  'control/config': ['base', 'routing-table'],
  'route-client': ['base', 'routing-table', 'protocol'],
  transfer: ['base', 'routing-table', 'protocol', 'route-client'],
  logic: ['base', 'routing-table', 'protocol', 'route-client'],
  router: ['base', 'routing-table', 'protocol', 'raft'],
  arbiter: ['base', 'routing-table', 'protocol', 'raft'],
  ...Object.fromEntries(userServices.map(folder => [folder, forUserServices])),
  'services/foundation/context': [
    'base',
    'routing-table',
    'protocol',
    'control/config',
    'services/foundation/callers',
    'route-client',
    'transfer',
    'sdk/client',
    'sdk/backend',
    'services/foundation/accounts',
    'services/foundation/directory',
    'services/foundation/budgets',
    'services/foundation/records'
  ],
  'services/foundation/tenants': [
    'base',
    'routing-table',
    'protocol',
    'services/foundation/context',
    'services/foundation/records'
  ],
  'services/foundation/users': [
    'services/foundation/tenants',
    'services/foundation/accounts',
    'services/foundation/audit',
    'base',
    'routing-table',
    'protocol',
    'services/foundation/context',
    'services/foundation/records'
  ],
  'services/foundation/devices': [
    'base',
    'routing-table',
    'protocol',
    'net',
    'transfer',
    'sdk/client',
    'services/foundation/budgets',
    'services/foundation/records'
  ],
  'services/foundation/budgets': ['base', 'protocol'],
  'services/foundation/records': ['base', 'protocol', 'net'],
  'services/foundation/audit': [
    'base',
    'protocol',
    'services/foundation/budgets',
    'services/foundation/records'
  ],
  'services/foundation/callers': [
    'routing-table',
    'base',
    'protocol',
    'net',
    'control/config',
    'services/foundation/budgets'
  ],
  'services/foundation/sign-in': [
    'base',
    'routing-table',
    'protocol',
    'net',
    'control/config',
    'services/foundation/callers',
    'services/foundation/records'
  ],
  'services/foundation/routes': [
    'base',
    'protocol',
    'net',
    'control/config',
    'services/foundation/budgets',
    'services/foundation/callers',
    'services/foundation/records',
    'services/foundation/sign-in'
  ],
  'services/foundation/events': ['base', 'protocol', 'control/config'],
  'services/entry': ['base', 'routing-table', 'protocol', 'net', 'control/config', ...forRoutes],
  'services/foundation/directory': [
    'base',
    'routing-table',
    'protocol',
    'net',
    'control/config',
    ...forRoutes
  ],
  'services/foundation/accounts': [
    'routing-table',
    'base',
    'protocol',
    'net',
    'control/config',
    ...forRoutes
  ],
  'services/api': [
    'base',
    'routing-table',
    'protocol',
    'net',
    'control/config',
    'sdk/client',
    'sdk/backend',
    ...foundation,
    ...userServices
  ],
  'services/adapters/archive': [
    'base',
    'routing-table',
    'protocol',
    'net',
    'control/config',
    'router'
  ],
  'services/foundation/parsing': ['base', 'net', 'control/config'],
  'services/adapters/events': [
    'router',
    'base',
    'routing-table',
    'protocol',
    'net',
    'control/config',
    'services/adapters/archive',
    'services/foundation/events'
  ],
  'services/adapters/hooks': ['base', 'protocol', 'net', 'control/config'],
  'services/adapters/handlers': ['base', 'protocol', 'net', 'control/config', 'sdk/backend'],
  'services/relay': ['base', 'protocol', 'net', 'control/config'],
  'node/observe': ['base', 'protocol', 'control/config'],
  'node/host': [
    'control/health',
    'base',
    'routing-table',
    'protocol',
    'router',
    'net',
    'control/config',
    'services/api',
    'services/adapters/events',
    ...foundation
  ],
  node: [
    'control/health',
    'node/host',
    'base',
    'routing-table',
    'protocol',
    'raft',
    'route-client',
    'router',
    'arbiter',
    'logic',
    'transfer',
    'raft/storage',
    'net',
    'node/observe',
    'control/config',
    'control/interface',
    'control/pki',
    'services/api',
    'services/adapters/archive',
    'services/adapters/handlers',
    'services/adapters/hooks',
    'services/relay',
    'services/entry',
    'services/adapters/events',
    ...foundation,
    ...userServices
  ],
  'control/interface': ['base', 'routing-table', 'raft', 'net', 'control/config'],
  'control/health': ['base', 'routing-table', 'protocol', 'control/config', 'control/interface'],
  'control/pki': ['base', 'control/config', 'net', 'control/interface'],
  'operations/operators': [
    'base',
    'routing-table',
    'protocol',
    'raft',
    'arbiter',
    'net',
    'control/interface'
  ],
  'operations/recovery': [
    'base',
    'routing-table',
    'protocol',
    'raft',
    'arbiter',
    'router',
    'operations/backup',
    'operations/operators',
    'control/interface',
    'raft/storage'
  ],
  'operations/zones': [
    'control/health',
    'base',
    'routing-table',
    'control/interface',
    'operations/operators'
  ],
  'operations/deploy': ['protocol', 'base', 'control/config', 'net', 'control/pki'],
  'operations/launch': [
    'base',
    'control/config',
    'control/interface',
    'operations/operators',
    'control/pki'
  ],
  'operations/roll': [
    'control/health',
    'base',
    'routing-table',
    'protocol',
    'control/config',
    'control/interface',
    'operations/operators',
    'operations/launch'
  ],
  'operations/autoscale': [
    'operations/roll',
    'control/health',
    'base',
    'control/config',
    'routing-table',
    'control/interface',
    'operations/operators',
    'operations/launch'
  ],
  'operations/backup': [
    'operations/launch',
    'control/health',
    'operations/deploy',
    'operations/operators',
    'base',
    'net',
    'routing-table',
    'protocol',
    'raft',
    'router',
    'arbiter',
    'raft/storage',
    'control/config',
    'node',
    'control/interface',
    'control/pki'
  ],
  'operations/doctor': [
    'services/adapters/archive',
    'services/adapters/handlers',
    'services/adapters/hooks',
    'control/health',
    'base',
    'routing-table',
    'protocol',
    'control/config',
    'net',
    'services/foundation/sign-in',
    'control/interface',
    'control/pki',
    'operations/deploy',
    'operations/launch',
    'sdk/client'
  ],
  'operations/machines': [
    'base',
    'routing-table',
    'protocol',
    'control/config',
    'net',
    'control/interface',
    'operations/operators',
    'services/files',
    'operations/deploy',
    'operations/launch',
    'operations/roll',
    'operations/backup',
    'operations/doctor'
  ],
  'operations/restore': [
    'base',
    'routing-table',
    'control/config',
    'node',
    'control/interface',
    'operations/deploy',
    'operations/launch',
    'operations/backup',
    'operations/machines'
  ],
  'operations/cli': [
    'operations/roll',
    'base',
    'routing-table',
    'protocol',
    'net',
    'sdk/client',
    'control/config',
    'control/interface',
    'operations/operators',
    'operations/launch',
    'operations/backup',
    'operations/doctor'
  ],
  // test/tidy/features.test.ts checks the imports between features.
  features: [
    ...forUserServices,
    'limits',
    'router',
    'sdk/client',
    'node/host',
    'services/api',
    'services/adapters/events',
    'control/interface',
    'control/health',
    'operations/cli',
    'operations/backup',
    'operations/doctor'
  ],
  'operations/console/api': [
    'control/health',
    'routing-table',
    'protocol',
    'net',
    'control/interface'
  ],
  'operations/console': [
    'control/health',
    'services/api',
    'services/foundation/accounts',
    'base',
    'routing-table',
    'protocol',
    'net',
    'control/config',
    'services/foundation/records',
    'services/foundation/audit',
    'services/foundation/directory',
    'services/foundation/callers',
    'services/foundation/routes',
    'services/entry',
    'node',
    'control/interface',
    'operations/operators',
    'operations/launch',
    'operations/roll',
    'operations/autoscale',
    'operations/backup',
    'operations/doctor',
    'operations/console/api'
  ],
  'sdk/client': ['base', 'protocol', 'route-client', 'net'],
  'sdk/backend': [
    'base',
    'limits',
    'routing-table',
    'protocol',
    'route-client',
    'net',
    'sdk/client'
  ],
  'sdk/testing': ['base', 'protocol'],
  'sdk/calls': ['base', 'protocol', 'sdk/client'],
  'web/chat': ['base', 'sdk/client', 'sdk/calls'],
  'web/console': ['base', 'operations/console/api', 'web/chat'],
  'verify/lab': [
    'base',
    'control/config',
    'control/interface',
    'operations/launch',
    'operations/roll',
    'operations/console',
    'operations/console/api',
    'verify/traffic',
    'verify/chaos'
  ],
  'verify/check': ['base'],
  'verify/follow': ['base', 'protocol', 'verify/check'],
  'verify/traffic': [
    'operations/roll',
    'base',
    'routing-table',
    'protocol',
    'control/config',
    'sdk/client',
    'sdk/backend',
    'verify/check'
  ],
  'verify/bench': [
    'base',
    'protocol',
    'sdk/client',
    'sdk/backend',
    'net',
    'control/config',
    'control/interface',
    'operations/deploy',
    'operations/launch',
    'verify/traffic'
  ],
  'verify/sim': [
    'control/health',
    'base',
    'routing-table',
    'protocol',
    'raft',
    'route-client',
    'router',
    'arbiter',
    'logic',
    'transfer',
    'raft/storage',
    'node',
    'control/interface',
    'operations/backup',
    'operations/recovery',
    'verify/follow',
    'verify/check',
    'sdk/client'
  ],
  'verify/soak': [
    'base',
    'routing-table',
    'control/config',
    'sdk/client',
    'sdk/backend',
    'operations/launch',
    'verify/traffic',
    'verify/chaos'
  ],
  'verify/chaos': [
    // The fault `damageRow` opens the database of a stopped node.
    'node',
    'raft',
    'raft/storage',
    'operations/cli',
    'control/health',
    'base',
    'routing-table',
    'protocol',
    'control/config',
    'control/interface',
    'operations/doctor',
    'operations/operators',
    'operations/zones',
    'sdk/client',
    'sdk/backend',
    'operations/launch',
    'verify/follow',
    'verify/check',
    'verify/traffic'
  ]
}

/** These folders apply rate limits, or choose gateways. */
const limited =
  /^(net|route-client|router|transfer|node|services|control\/(?!config)\w+|verify\/sim)\b/
for (const [folder, allowed] of Object.entries(layers)) {
  if (limited.test(folder)) layers[folder] = [...allowed, 'limits']
}

/** The folders that may import an npm package. */
const homes = {
  level: ['raft/storage'],
  msgpackr: ['raft/storage', 'protocol'],
  '@grpc/grpc-js': ['services/api', 'control/interface'],
  '@bufbuild/protobuf': ['services/api', 'control/interface', 'net'],
  'mqtt-packet': ['features/mqtt', 'verify/soak'],
  '@nats-io': ['features/nats-sink'],
  '@simplewebauthn/server': ['services/foundation/accounts'],
  '@zxcvbn-ts/language-common': ['services/foundation/accounts'],
  yauzl: ['features/import'],
  otpauth: ['services/foundation/accounts'],
  'any-ascii': ['services/foundation/directory'],
  uqr: ['web/chat'],
  'openid-client': ['services/foundation/accounts'],
  htmlparser2: ['features/link-previews', 'net'],
  '@exodus/bytes': ['net', 'features/link-previews'],
  'web-push': ['features/push'],
  zod: [
    'features',
    'operations/console/api',
    'operations/deploy',
    'operations/machines',
    'operations/restore',
    'protocol',
    'operations/console',
    'services/foundation/audit',
    'control/config',
    'services/foundation/accounts',
    'operations/backup',
    'services/foundation/directory',
    'services/entry',
    'services/foundation/routes',
    'services/foundation/sign-in',
    'verify/check',
    'verify/chaos',
    ...userServices
  ],
  fastify: ['operations/console', 'services/files', 'services/entry', 'services/foundation/routes'],
  '@fastify': ['operations/console', 'services/files', 'services/entry'],
  aws4fetch: ['net'],
  nodemailer: ['services/foundation/accounts'],
  'file-type': ['services/files'],
  yaml: [
    'control/config',
    'operations/deploy',
    'operations/machines',
    'verify/bench',
    'verify/chaos'
  ],
  '@peculiar/x509': ['control/pki'],
  unhomoglyph: ['services/foundation/directory'],
  'image-size': ['services/foundation/directory'],
  pino: ['node/observe'],
  hashring: ['routing-table'],
  'chrono-node': ['web/chat'],
  'linkify-it': ['web/chat'],
  'emoji-picker-element-data': ['web/chat', 'features/slack-format'],
  papaparse: ['web/chat'],
  'postal-mime': ['web/chat'],
  uplot: ['web/console'],
  preact: ['web/chat', 'web/console'],
  '@preact/signals': ['web/chat', 'web/console'],
  ws: ['net', 'sdk/client', 'verify/bench']
}

const pure = [
  'base',
  'limits',
  'routing-table',
  'protocol',
  'raft',
  'verify/check',
  'route-client',
  'router',
  'arbiter',
  'logic',
  'transfer',
  'verify/follow',
  'verify/sim'
]

/** The files that only re-export. They belong to no layer. */
const entryPoints = '^src/[^/]+/exports/'

/** A pattern for the files of these layers. It excludes other layers inside their folders. */
function filesOf(folders) {
  const patterns = folders.map(folder => {
    const inner = Object.keys(layers).filter(other => other.startsWith(`${folder}/`))
    return `${inner.map(other => `(?!${other}/)`).join('')}${folder}/`
  })
  return `(?!${entryPoints})^src/(${patterns.join('|')})`
}

const reexports = globSync('src/*/exports/*.ts', { cwd: __dirname }).map(path => {
  const found = readFileSync(join(__dirname, path), 'utf8').matchAll(/ from '(.+)'/g)
  return { path, files: [...found].map(([, file]) => join(path, '..', file)) }
})

/**
 * Patterns for the files that match, and for the entry points of which `every` or `some` file
 * matches. Importing an entry point thus counts as importing all files that it re-exports.
 */
function withEntryPoints(pattern, quantifier) {
  const matching = reexports.filter(({ files }) => files[quantifier](file => file.match(pattern)))
  return [pattern, ...matching.map(({ path }) => `^${path}$`)]
}
const tests = '\\.(test|fixture)\\.ts$'

/** The other modules that a module of the router imports. Most import none. */
const routerModules = {
  ...Object.fromEntries(readdirSync(`${__dirname}/src/router/modules`).map(name => [name, []])),
  erasure: ['journal', 'rooms'],
  notifications: ['journal']
}

module.exports = {
  forbidden: [
    // This includes imports of types.
    {
      name: 'no-cycles',
      severity: 'error',
      from: {},
      to: { circular: true }
    },
    ...Object.entries(layers).map(([folder, allowed]) => ({
      name: `layer-${folder}`,
      comment: allowed.join(', '),
      severity: 'error',
      from: { path: filesOf([folder]), pathNot: tests },
      to: {
        path: '^(src|cmd|test)/',
        pathNot: withEntryPoints(filesOf([folder, ...allowed]), 'every')
      }
    })),
    {
      // Every replica runs the code in `state`, and only the leader that in `leader`.
      name: 'state-imports-no-leader',
      severity: 'error',
      from: {
        path: '^src/router/(.+/state/|conversation/(router-state|hooks|move-rules))',
        pathNot: tests
      },
      to: { path: '^src/router/(.+/leader|kernel/moves)/' }
    },
    {
      name: 'kernel-stands-alone',
      severity: 'error',
      from: { path: '^src/router/kernel/', pathNot: tests },
      to: { path: '^src/router/(?!kernel/)' }
    },
    {
      name: 'conversation-imports-only-the-kernel',
      severity: 'error',
      from: { path: '^src/router/conversation/', pathNot: tests },
      to: { path: '^src/router/(?!kernel/|conversation/)' }
    },
    ...Object.entries(routerModules).map(([name, others]) => ({
      name: `router-module-${name}`,
      severity: 'error',
      from: { path: `^src/router/modules/${name}/`, pathNot: tests },
      to: {
        path: `^src/router/(?!kernel/|conversation/|modules/(${[name, ...others].join('|')})/)`
      }
    })),
    // These three rules hold whatever the table of layers allows.
    {
      name: 'only-the-program-imports-features',
      severity: 'error',
      from: { path: '^src/(?!features/)', pathNot: tests },
      to: { path: '^src/features/' }
    },
    {
      name: 'features-of-a-node-load-no-tools',
      severity: 'error',
      from: { path: '^src/features/node-features\\.ts$' },
      to: {
        path: '^src/(operations/|features/[^/]+/tools)|^node_modules/commander/',
        reachable: true
      }
    },
    {
      name: 'the-foundation-imports-no-other-service',
      severity: 'error',
      from: { path: '^src/services/foundation/', pathNot: tests },
      to: { path: '^src/services/(?!foundation/)' }
    },
    ...Object.entries(homes).map(([name, folders]) => ({
      name: `home-of-${name}`,
      severity: 'error',
      from: { path: '^src/', pathNot: [filesOf(folders), tests] },
      to: { path: `^node_modules/${name}/` }
    })),
    {
      name: 'pure-folders-know-no-node-modules',
      severity: 'error',
      from: { path: filesOf(pure), pathNot: tests },
      // The functions of this module are pure.
      to: { dependencyTypes: ['core'], pathNot: '^(node:)?buffer$' }
    },
    {
      name: 'pure-folders-do-not-wait',
      severity: 'error',
      from: { path: filesOf(pure), pathNot: tests },
      to: {
        path: withEntryPoints(
          '^src/base/(wait|aligned-timers|pages)|^node_modules/p-(retry|map)/',
          'some'
        )
      }
    },
    {
      name: 'clients-run-in-browsers',
      severity: 'error',
      from: { path: '^src/sdk/client/(?!node/)', pathNot: tests },
      to: { dependencyTypes: ['core'] }
    },
    {
      name: 'only-tests-import-testing',
      severity: 'error',
      from: { pathNot: tests },
      to: { path: `${entryPoints}testing\\.ts$` }
    },
    {
      name: 'cmd-is-not-imported',
      severity: 'error',
      from: { path: '^src/' },
      to: { path: '^cmd/' }
    },
    {
      name: 'nodes-do-not-load-verify',
      severity: 'error',
      from: { path: '^cmd/commands/cluster/(node|relay)\\.ts$' },
      to: { path: '^src/verify/', reachable: true }
    },
    {
      name: 'no-unknown-folder',
      severity: 'error',
      from: { path: `^src/(?!(${Object.keys(layers).join('|')})/)`, pathNot: entryPoints },
      to: {}
    }
  ],
  options: {
    doNotFollow: { path: 'node_modules' },
    tsPreCompilationDeps: true,
    enhancedResolveOptions: {
      extensions: ['.ts', '.js', '.json'],
      exportsFields: ['exports'],
      conditionNames: ['import', 'require', 'node', 'default', 'types']
    }
  }
}
