const { readdirSync } = require('node:fs')

const foldersIn = parent =>
  readdirSync(`${__dirname}/src/${parent}`, { withFileTypes: true })
    .filter(entry => entry.isDirectory())
    .map(({ name }) => `${parent}/${name}`)
const foundation = foldersIn('server/services/foundation')
/** The services for users that every program has. Of the services, they import the foundation. */
const userServices = ['files', 'team'].map(name => `server/services/${name}`)
const forUserServices = ['base', 'routing-table', 'protocol', 'net', 'server/config', ...foundation]

/** What a part of the foundation needs in order to have routes at the entry point. */
const forRoutes = [
  'server/services/foundation/callers',
  'server/services/foundation/records',
  'server/services/foundation/routes',
  'server/services/foundation/sign-in'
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
  'server/config': ['base', 'routing-table'],
  'route-client': ['base', 'routing-table', 'protocol'],
  transfer: ['base', 'routing-table', 'protocol', 'route-client'],
  logic: ['base', 'routing-table', 'protocol', 'route-client'],
  router: ['base', 'routing-table', 'protocol', 'raft'],
  arbiter: ['base', 'routing-table', 'protocol', 'raft'],
  ...Object.fromEntries(userServices.map(folder => [folder, forUserServices])),
  'server/services/foundation/context': [
    'base',
    'routing-table',
    'protocol',
    'server/config',
    'server/services/foundation/callers',
    'route-client',
    'transfer',
    'sdk/client',
    'sdk/backend',
    'server/services/foundation/accounts',
    'server/services/foundation/directory',
    'server/services/foundation/budgets',
    'server/services/foundation/records'
  ],
  'server/services/foundation/users': [
    'server/services/foundation/accounts',
    'server/services/foundation/audit',
    'base',
    'routing-table',
    'protocol',
    'server/services/foundation/context',
    'server/services/foundation/records'
  ],
  'server/services/foundation/devices': [
    'base',
    'routing-table',
    'protocol',
    'net',
    'transfer',
    'sdk/client',
    'server/services/foundation/budgets',
    'server/services/foundation/records'
  ],
  'server/services/foundation/budgets': ['base', 'protocol'],
  'server/services/foundation/records': ['base', 'protocol', 'net'],
  'server/services/foundation/audit': [
    'base',
    'protocol',
    'server/services/foundation/budgets',
    'server/services/foundation/records'
  ],
  'server/services/foundation/callers': [
    'routing-table',
    'base',
    'protocol',
    'net',
    'server/config',
    'server/services/foundation/budgets'
  ],
  'server/services/foundation/sign-in': [
    'base',
    'routing-table',
    'protocol',
    'net',
    'server/config',
    'server/services/foundation/callers',
    'server/services/foundation/records'
  ],
  'server/services/foundation/routes': [
    'base',
    'protocol',
    'net',
    'server/config',
    'server/services/foundation/budgets',
    'server/services/foundation/callers',
    'server/services/foundation/records',
    'server/services/foundation/sign-in'
  ],
  'server/services/foundation/events': ['base', 'protocol', 'server/config'],
  'server/services/entry': [
    'base',
    'routing-table',
    'protocol',
    'net',
    'server/config',
    ...forRoutes
  ],
  'server/services/foundation/directory': [
    'base',
    'routing-table',
    'protocol',
    'net',
    'server/config',
    ...forRoutes
  ],
  'server/services/foundation/accounts': [
    'routing-table',
    'base',
    'protocol',
    'net',
    'server/config',
    ...forRoutes
  ],
  'server/services/api': [
    'base',
    'routing-table',
    'protocol',
    'net',
    'server/config',
    'sdk/client',
    'sdk/backend',
    ...foundation,
    ...userServices
  ],
  'server/services/adapters/archive': [
    'base',
    'routing-table',
    'protocol',
    'server/config',
    'router'
  ],
  'server/services/foundation/parsing': ['base', 'net', 'server/config'],
  'server/services/adapters/events': [
    'router',
    'base',
    'routing-table',
    'protocol',
    'net',
    'server/config',
    'server/services/adapters/archive',
    'server/services/foundation/events'
  ],
  'server/services/adapters/hooks': ['base', 'protocol', 'net', 'server/config'],
  'server/services/adapters/handlers': ['base', 'protocol', 'net', 'server/config', 'sdk/backend'],
  'server/services/relay': ['base', 'protocol', 'net', 'server/config'],
  'server/node/observe': ['base', 'protocol'],
  'server/host': [
    'server/services/health',
    'base',
    'routing-table',
    'protocol',
    'router',
    'net',
    'server/config',
    'server/services/api',
    'server/services/adapters/events',
    ...foundation
  ],
  'server/node': [
    'server/services/health',
    'server/host',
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
    'server/node/observe',
    'server/config',
    'server/services/control',
    'server/services/pki',
    'server/services/api',
    'server/services/adapters/archive',
    'server/services/adapters/handlers',
    'server/services/adapters/hooks',
    'server/services/relay',
    'server/services/entry',
    'server/services/adapters/events',
    ...foundation,
    ...userServices
  ],
  'server/services/control': ['base', 'routing-table', 'raft', 'net', 'server/config'],
  'server/services/health': [
    'base',
    'routing-table',
    'protocol',
    'server/config',
    'server/services/control'
  ],
  'server/services/pki': ['base', 'server/config', 'net', 'server/services/control'],
  'operations/operators': [
    'base',
    'routing-table',
    'protocol',
    'raft',
    'arbiter',
    'net',
    'server/services/control'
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
    'server/services/control',
    'raft/storage'
  ],
  'operations/zones': [
    'server/services/health',
    'base',
    'routing-table',
    'server/services/control',
    'operations/operators'
  ],
  'operations/deploy': ['protocol', 'base', 'server/config', 'net', 'server/services/pki'],
  'operations/launch': [
    'base',
    'server/config',
    'server/services/control',
    'operations/operators',
    'server/services/pki'
  ],
  'operations/roll': [
    'server/services/health',
    'base',
    'routing-table',
    'protocol',
    'server/config',
    'server/services/control',
    'operations/operators',
    'operations/launch'
  ],
  'operations/autoscale': [
    'operations/roll',
    'server/services/health',
    'base',
    'server/config',
    'routing-table',
    'server/services/control',
    'operations/operators',
    'operations/launch'
  ],
  'operations/backup': [
    'operations/launch',
    'server/services/health',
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
    'server/config',
    'server/node',
    'server/services/control',
    'server/services/pki'
  ],
  'operations/doctor': [
    'server/services/health',
    'base',
    'routing-table',
    'protocol',
    'server/config',
    'net',
    'server/services/foundation/sign-in',
    'server/services/control',
    'server/services/pki',
    'operations/deploy',
    'operations/launch',
    'sdk/client'
  ],
  'operations/machines': [
    'base',
    'routing-table',
    'protocol',
    'server/config',
    'net',
    'server/services/control',
    'operations/operators',
    'server/services/files',
    'operations/deploy',
    'operations/launch',
    'operations/roll',
    'operations/backup',
    'operations/doctor'
  ],
  'operations/restore': [
    'base',
    'routing-table',
    'server/config',
    'server/node',
    'server/services/control',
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
    'server/config',
    'server/services/control',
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
    'server/host',
    'server/services/api',
    'server/services/adapters/events',
    'server/services/control',
    'server/services/health',
    'operations/cli',
    'operations/backup',
    'operations/doctor'
  ],
  'operations/console/api': [
    'server/services/health',
    'routing-table',
    'protocol',
    'net',
    'server/services/control'
  ],
  'operations/console': [
    'server/services/health',
    'server/services/api',
    'server/services/foundation/accounts',
    'base',
    'routing-table',
    'protocol',
    'net',
    'server/config',
    'server/services/foundation/records',
    'server/services/foundation/audit',
    'server/services/foundation/directory',
    'server/services/foundation/callers',
    'server/services/foundation/routes',
    'server/services/entry',
    'server/node',
    'server/services/control',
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
  'web/chat': ['sdk/client', 'sdk/calls'],
  'web/console': ['operations/console/api', 'web/chat'],
  'verify/lab': [
    'base',
    'server/config',
    'server/services/control',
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
    'server/config',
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
    'server/config',
    'server/services/control',
    'operations/deploy',
    'operations/launch',
    'verify/traffic'
  ],
  'verify/sim': [
    'server/services/health',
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
    'server/node',
    'server/services/control',
    'operations/backup',
    'operations/recovery',
    'verify/follow',
    'verify/check',
    'sdk/client'
  ],
  'verify/soak': [
    'base',
    'protocol',
    'server/config',
    'sdk/client',
    'sdk/backend',
    'operations/launch',
    'verify/traffic',
    'verify/chaos'
  ],
  'verify/chaos': [
    'operations/cli',
    'server/services/health',
    'base',
    'routing-table',
    'protocol',
    'server/config',
    'server/services/control',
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
const limited = /^(net|route-client|router|transfer|server\/(node|services)|verify\/sim)\b/
for (const [folder, allowed] of Object.entries(layers)) {
  if (limited.test(folder)) layers[folder] = [...allowed, 'limits']
}

/** The folders that may import an npm package. */
const homes = {
  level: ['raft/storage'],
  msgpackr: ['raft/storage', 'protocol'],
  '@grpc/grpc-js': ['server/services/api', 'server/services/control'],
  '@bufbuild/protobuf': ['server/services/api', 'server/services/control', 'net'],
  'mqtt-packet': ['features/mqtt', 'verify/soak'],
  '@nats-io': ['features/nats-sink'],
  '@simplewebauthn/server': ['server/services/foundation/accounts'],
  '@zxcvbn-ts/language-common': ['server/services/foundation/accounts'],
  yauzl: ['features/import'],
  otpauth: ['server/services/foundation/accounts'],
  'any-ascii': ['server/services/foundation/directory'],
  uqr: ['web/chat'],
  'openid-client': ['server/services/foundation/accounts'],
  htmlparser2: ['features/link-previews'],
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
    'server/services/foundation/audit',
    'server/config',
    'server/services/foundation/accounts',
    'operations/backup',
    'server/services/foundation/directory',
    'server/services/entry',
    'server/services/foundation/routes',
    'server/services/foundation/sign-in',
    'verify/check',
    'verify/chaos',
    ...userServices
  ],
  fastify: [
    'operations/console',
    'server/services/files',
    'server/services/entry',
    'server/services/foundation/routes'
  ],
  '@fastify': ['operations/console', 'server/services/files', 'server/services/entry'],
  aws4fetch: ['net'],
  nodemailer: ['server/services/foundation/accounts'],
  'file-type': ['server/services/files'],
  yaml: [
    'server/config',
    'operations/deploy',
    'operations/machines',
    'verify/bench',
    'verify/chaos'
  ],
  '@peculiar/x509': ['server/services/pki'],
  unhomoglyph: ['server/services/foundation/directory'],
  'image-size': ['server/services/foundation/directory'],
  pino: ['server/node/observe'],
  hashring: ['routing-table'],
  'chrono-node': ['web/chat'],
  'linkify-it': ['web/chat'],
  'emoji-picker-element-data': ['web/chat', 'features/slack-format'],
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

/** A pattern for the files of these layers. It excludes other layers inside their folders. */
function filesOf(folders) {
  const patterns = folders.map(folder => {
    const inner = Object.keys(layers).filter(other => other.startsWith(`${folder}/`))
    return `${inner.map(other => `(?!${other}/)`).join('')}${folder}/`
  })
  return `^src/(${patterns.join('|')})`
}
const tests = '\\.(test|fixture)\\.ts$'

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
      to: { path: '^(src|cmd|test)/', pathNot: filesOf([folder, ...allowed]) }
    })),
    {
      // Every replica runs the code in `state`, and only the leader that in `leader`.
      name: 'state-imports-no-leader',
      severity: 'error',
      from: { path: '^src/router/(state|messaging/[^/]+/state)/', pathNot: tests },
      to: { path: '^src/router/(leader|messaging/[^/]+/leader)/' }
    },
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
      from: { path: '^src/server/services/foundation/', pathNot: tests },
      to: { path: '^src/server/services/(?!foundation/)' }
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
      to: { path: '^src/base/(wait|timers)|^node_modules/p-(retry|map)/' }
    },
    {
      name: 'clients-run-in-browsers',
      severity: 'error',
      from: { path: '^src/sdk/client/(?!node/)', pathNot: tests },
      to: { dependencyTypes: ['core'] }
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
      from: { path: `^src/(?!(${Object.keys(layers).join('|')})/)` },
      to: {}
    }
  ],
  options: {
    doNotFollow: { path: 'node_modules' },
    tsPreCompilationDeps: true,
    tsConfig: { fileName: 'tsconfig.json' },
    enhancedResolveOptions: {
      extensions: ['.ts', '.js', '.json'],
      exportsFields: ['exports'],
      conditionNames: ['import', 'require', 'server/node', 'default', 'types']
    }
  }
}
