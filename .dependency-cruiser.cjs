const { readdirSync } = require('node:fs')

const foldersIn = parent =>
  readdirSync(`${__dirname}/src/${parent}`).map(name => `${parent}/${name}`)
const foundation = foldersIn('services/foundation')
const features = foldersIn('services/features')
/** Of the services, a feature imports only the foundation. */
const forFeatures = ['base', 'protocol/table', 'protocol', 'net', 'config', ...foundation]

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
 * test/tidy checks that the top-level folders form the layers of docs/architecture.md.
 */
const layers = {
  base: [],
  'protocol/table': ['base'],
  protocol: ['base', 'protocol/table'],
  raft: ['base'],
  storage: ['base', 'raft'],
  net: ['base', 'protocol/table', 'protocol'],
  config: ['base', 'protocol/table'],
  'roles/route': ['base', 'protocol/table', 'protocol'],
  'roles/transfer': ['base', 'protocol/table', 'protocol', 'roles/route'],
  'roles/logic': ['base', 'protocol/table', 'protocol', 'roles/route'],
  'roles/router': ['base', 'protocol/table', 'protocol', 'raft'],
  'roles/arbiter': ['base', 'protocol/table', 'protocol', 'raft'],
  ...Object.fromEntries(features.map(feature => [feature, forFeatures])),
  'services/foundation/context': [
    'base',
    'protocol/table',
    'protocol',
    'config',
    'roles/route',
    'roles/transfer',
    'sdk/client',
    'sdk/backend',
    'services/foundation/accounts',
    'services/foundation/directory',
    'services/foundation/budgets',
    'services/foundation/records'
  ],
  'services/foundation/users': [
    'base',
    'protocol',
    'services/foundation/context',
    'services/foundation/records'
  ],
  'services/foundation/devices': [
    'base',
    'protocol/table',
    'protocol',
    'net',
    'roles/transfer',
    'sdk/client',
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
    'base',
    'protocol',
    'net',
    'config',
    'services/foundation/budgets'
  ],
  'services/foundation/sign-in': [
    'base',
    'protocol/table',
    'protocol',
    'net',
    'config',
    'services/foundation/callers',
    'services/foundation/records'
  ],
  'services/foundation/routes': [
    'base',
    'protocol',
    'net',
    'services/foundation/budgets',
    'services/foundation/callers',
    'services/foundation/records',
    'services/foundation/sign-in'
  ],
  'services/foundation/events': ['base', 'protocol', 'config'],
  'services/entry': ['base', 'protocol/table', 'protocol', 'net', 'config', ...forRoutes],
  'services/foundation/directory': [
    'base',
    'protocol/table',
    'protocol',
    'net',
    'config',
    ...forRoutes
  ],
  'services/foundation/accounts': ['base', 'protocol', 'net', 'config', ...forRoutes],
  'services/adapters/sms': ['base', 'protocol', 'net', 'config', 'services/foundation/records'],
  'services/api': [
    'services/adapters/sms',
    'base',
    'protocol/table',
    'protocol',
    'net',
    'config',
    'sdk/client',
    'sdk/backend',
    ...foundation,
    ...features
  ],
  'services/adapters/archive': ['base', 'protocol/table', 'protocol', 'config', 'roles/router'],
  'services/foundation/parsing': ['base', 'net', 'services/foundation/slack'],
  'services/adapters/events': [
    'roles/router',
    'base',
    'protocol/table',
    'protocol',
    'net',
    'config',
    'services/adapters/archive',
    'services/foundation/events'
  ],
  'services/foundation/slack': ['base'],
  'operations/import': ['base', 'protocol', 'net', 'services/foundation/slack'],
  'services/adapters/hooks': ['base', 'protocol', 'net', 'config'],
  'services/adapters/mqtt': [
    'base',
    'protocol/table',
    'protocol',
    'net',
    'sdk/client',
    'services/foundation/devices',
    'services/foundation/budgets',
    'services/foundation/records'
  ],
  'services/relay': ['base', 'protocol', 'net', 'config'],
  'node/observe': ['base'],
  node: [
    'base',
    'protocol/table',
    'protocol',
    'raft',
    'roles/route',
    'roles/router',
    'roles/arbiter',
    'roles/logic',
    'roles/transfer',
    'storage',
    'net',
    'node/observe',
    'config',
    'services/control',
    'services/pki',
    'services/adapters/sms',
    'services/api',
    'services/adapters/archive',
    'services/adapters/hooks',
    'services/adapters/mqtt',
    'services/relay',
    'services/entry',
    'services/adapters/events',
    ...foundation,
    ...features
  ],
  'services/control': ['base', 'protocol/table', 'net', 'config'],
  'services/pki': ['base', 'config', 'net', 'services/control'],
  'operations/operators': ['base', 'protocol/table', 'net', 'services/control'],
  'operations/deploy': ['base', 'config', 'net', 'services/pki'],
  'operations/launch': [
    'base',
    'config',
    'services/control',
    'operations/operators',
    'services/pki'
  ],
  'operations/roll': [
    'base',
    'protocol/table',
    'protocol',
    'config',
    'services/control',
    'operations/operators',
    'operations/launch'
  ],
  'operations/autoscale': [
    'base',
    'config',
    'protocol/table',
    'services/control',
    'operations/operators',
    'operations/launch',
    'operations/doctor'
  ],
  'operations/backup': [
    'base',
    'net',
    'protocol/table',
    'protocol',
    'raft',
    'roles/router',
    'roles/arbiter',
    'storage',
    'config',
    'node',
    'services/control',
    'services/pki'
  ],
  'operations/doctor': [
    'base',
    'protocol/table',
    'protocol',
    'config',
    'net',
    'services/foundation/sign-in',
    'services/control',
    'services/pki',
    'operations/deploy',
    'operations/launch',
    'sdk/client'
  ],
  'operations/machines': [
    'base',
    'protocol/table',
    'protocol',
    'config',
    'net',
    'services/control',
    'operations/operators',
    'services/features/files',
    'operations/deploy',
    'operations/launch',
    'operations/roll',
    'operations/backup',
    'operations/doctor'
  ],
  'console/api': ['protocol/table', 'protocol', 'services/control', 'operations/doctor'],
  console: [
    'services/api',
    'services/foundation/accounts',
    'base',
    'protocol/table',
    'protocol',
    'net',
    'config',
    'services/foundation/records',
    'services/foundation/audit',
    'services/foundation/directory',
    'services/foundation/callers',
    'services/foundation/routes',
    'services/entry',
    'node',
    'services/control',
    'operations/operators',
    'operations/launch',
    'operations/roll',
    'operations/autoscale',
    'operations/backup',
    'operations/doctor',
    'console/api',
    'verify/traffic',
    'verify/chaos'
  ],
  'sdk/client': ['base', 'protocol', 'roles/route', 'net'],
  'sdk/backend': ['base', 'protocol/table', 'protocol', 'roles/route', 'net', 'sdk/client'],
  'sdk/calls': ['base', 'protocol', 'sdk/client'],
  'web/chat': ['sdk/client', 'sdk/calls'],
  'web/console': ['console/api', 'web/chat'],
  'verify/check': ['base'],
  'verify/follow': ['base', 'protocol', 'verify/check'],
  'verify/traffic': [
    'operations/roll',
    'base',
    'protocol/table',
    'protocol',
    'config',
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
    'config',
    'services/control',
    'operations/deploy',
    'operations/launch',
    'verify/traffic'
  ],
  'verify/sim': [
    'base',
    'protocol/table',
    'protocol',
    'raft',
    'roles/route',
    'roles/router',
    'roles/arbiter',
    'roles/logic',
    'roles/transfer',
    'storage',
    'verify/follow',
    'verify/check',
    'sdk/client'
  ],
  'verify/chaos': [
    'base',
    'protocol/table',
    'protocol',
    'config',
    'services/control',
    'operations/operators',
    'sdk/backend',
    'operations/launch',
    'verify/follow',
    'verify/check',
    'verify/traffic'
  ]
}

/** The folders that may import an npm package. */
const homes = {
  level: ['storage'],
  msgpackr: ['storage', 'protocol'],
  '@grpc/grpc-js': ['services/api', 'services/control'],
  '@bufbuild/protobuf': ['services/api', 'services/control', 'net'],
  'mqtt-packet': ['services/adapters/mqtt'],
  '@simplewebauthn/server': ['services/foundation/accounts'],
  '@zxcvbn-ts/language-common': ['services/foundation/accounts'],
  yauzl: ['operations/import'],
  otpauth: ['services/foundation/accounts'],
  'any-ascii': ['services/foundation/directory'],
  uqr: ['web/chat'],
  'openid-client': ['services/foundation/accounts'],
  htmlparser2: ['services/foundation/parsing'],
  '@exodus/bytes': ['net', 'services/foundation/parsing'],
  'web-push': ['services/features/push'],
  zod: [
    'console/api',
    'operations/deploy',
    'operations/machines',
    'protocol',
    'console',
    'services/foundation/audit',
    'config',
    'services/foundation/accounts',
    'operations/backup',
    'services/foundation/directory',
    'services/adapters/mqtt',
    'services/entry',
    'services/foundation/routes',
    'services/foundation/sign-in',
    'verify/check',
    'verify/chaos',
    ...features
  ],
  fastify: ['console', 'services/features/files', 'services/entry', 'services/foundation/routes'],
  '@fastify': ['console', 'services/features/files', 'services/entry'],
  aws4fetch: ['net'],
  nodemailer: ['services/foundation/accounts'],
  'file-type': ['services/features/files'],
  yaml: ['config', 'operations/deploy', 'operations/machines', 'verify/bench', 'verify/chaos'],
  '@peculiar/x509': ['services/pki'],
  unhomoglyph: ['services/foundation/directory'],
  'image-size': ['services/foundation/directory'],
  pino: ['node/observe'],
  hashring: ['protocol/table'],
  'linkify-it': ['web/chat'],
  'emoji-picker-element-data': ['web/chat', 'services/foundation/slack'],
  uplot: ['web/console'],
  preact: ['web/chat', 'web/console'],
  '@preact/signals': ['web/chat', 'web/console'],
  ws: ['net', 'sdk/client', 'verify/bench']
}

const pure = [
  'base',
  'protocol/table',
  'protocol',
  'raft',
  'verify/check',
  'roles/route',
  'roles/router',
  'roles/arbiter',
  'roles/logic',
  'roles/transfer',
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
const tests = '\\.test\\.ts$'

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
    // These two rules hold whatever the table of layers allows.
    {
      name: 'features-import-only-the-foundation',
      severity: 'error',
      from: { path: '^src/services/features/([^/]+)/', pathNot: tests },
      to: { path: '^src/services/(?!foundation/)', pathNot: '^src/services/features/$1/' }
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
      to: { path: '^src/base/wait|^node_modules/p-(retry|map)/' }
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
      conditionNames: ['import', 'require', 'node', 'default', 'types']
    }
  }
}
