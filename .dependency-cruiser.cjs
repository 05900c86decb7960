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
  'services/records': ['base', 'protocol', 'net'],
  'services/audit': ['base', 'protocol', 'services/records'],
  'services/entry': ['base', 'protocol/table', 'protocol', 'net', 'config', 'services/records'],
  'services/directory': [
    'base',
    'protocol/table',
    'protocol',
    'net',
    'config',
    'services/records',
    'services/entry'
  ],
  'services/accounts': ['base', 'protocol', 'net', 'config', 'services/records', 'services/entry'],
  'services/files': [
    'base',
    'protocol/table',
    'protocol',
    'net',
    'config',
    'services/records',
    'services/entry'
  ],
  'services/team': [
    'base',
    'protocol/table',
    'protocol',
    'net',
    'config',
    'sdk/backend',
    'services/accounts',
    'services/directory',
    'services/entry',
    'services/records'
  ],
  'services/calls': [
    'base',
    'protocol/table',
    'protocol',
    'net',
    'config',
    'services/records',
    'services/entry',
    'services/team',
    'services/bots'
  ],
  'services/sms': ['base', 'protocol', 'net', 'config', 'services/records'],
  'services/api': [
    'services/calls',
    'services/sms',
    'services/team',
    'services/records',
    'base',
    'protocol/table',
    'protocol',
    'net',
    'config',
    'sdk/client',
    'sdk/backend',
    'services/accounts',
    'services/audit',
    'services/bots',
    'services/import',
    'services/directory'
  ],
  'services/archive': ['base', 'protocol/table', 'protocol', 'config', 'roles/router'],
  'services/parsing': ['base', 'services/slack'],
  'services/personal': [
    'base',
    'protocol/table',
    'protocol',
    'net',
    'config',
    'services/bots',
    'services/entry',
    'services/parsing'
  ],
  'services/push': ['base', 'protocol', 'net', 'config', 'services/records', 'services/entry'],
  'services/events': [
    'roles/router',
    'base',
    'protocol/table',
    'protocol',
    'net',
    'config',
    'services/archive',
    'services/push'
  ],
  'services/slack': [],
  'services/import': [
    'base',
    'protocol',
    'net',
    'services/records',
    'services/accounts',
    'services/directory',
    'services/team'
  ],
  'operations/import': ['base', 'protocol', 'net', 'services/slack'],
  'services/bots': [
    'base',
    'protocol/table',
    'protocol',
    'net',
    'config',
    'sdk/backend',
    'services/records',
    'services/entry',
    'services/directory',
    'services/events',
    'services/team',
    'services/parsing'
  ],
  'services/hooks': ['base', 'protocol', 'net', 'config'],
  'services/mqtt': [
    'base',
    'protocol/table',
    'protocol',
    'net',
    'roles/transfer',
    'sdk/client',
    'services/records'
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
    'services/accounts',
    'services/team',
    'services/calls',
    'services/sms',
    'services/api',
    'services/audit',
    'services/archive',
    'services/directory',
    'services/bots',
    'services/hooks',
    'services/parsing',
    'services/personal',
    'services/push',
    'services/mqtt',
    'services/relay',
    'services/records',
    'services/entry',
    'services/files',
    'services/events'
  ],
  'services/control': ['base', 'protocol/table', 'net'],
  'services/pki': ['base', 'config', 'net', 'services/control'],
  'operations/deploy': ['base', 'config', 'net', 'services/pki'],
  'operations/launch': ['base', 'config', 'services/control', 'services/pki'],
  'operations/roll': [
    'base',
    'protocol/table',
    'protocol',
    'config',
    'services/control',
    'operations/launch'
  ],
  'operations/autoscale': [
    'base',
    'config',
    'protocol/table',
    'services/control',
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
    'services/entry',
    'services/control',
    'services/pki',
    'operations/launch',
    'sdk/client'
  ],
  'operations/machines': [
    'base',
    'protocol',
    'config',
    'net',
    'services/control',
    'services/files',
    'operations/deploy',
    'operations/launch',
    'operations/roll',
    'operations/backup',
    'operations/doctor'
  ],
  'console/api': [],
  console: [
    'services/accounts',
    'base',
    'protocol/table',
    'protocol',
    'net',
    'config',
    'services/records',
    'services/audit',
    'services/directory',
    'services/entry',
    'node',
    'services/control',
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
  'sdk/calls': ['protocol', 'sdk/client'],
  'web/chat': ['sdk/client', 'sdk/calls'],
  'web/console': ['console/api', 'web/chat'],
  'verify/check': ['base'],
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
    'operations/import',
    'base',
    'protocol',
    'sdk/client',
    'sdk/backend',
    'net',
    'config',
    'services/relay',
    'services/control',
    'services/pki',
    'operations/deploy',
    'operations/launch'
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
    'verify/check',
    'sdk/client'
  ],
  'verify/chaos': [
    'base',
    'protocol/table',
    'protocol',
    'config',
    'services/control',
    'sdk/backend',
    'operations/launch',
    'verify/check',
    'verify/traffic'
  ]
}

/** The folders that may import an npm package. */
const homes = {
  level: ['storage'],
  msgpackr: ['storage', 'protocol'],
  '@grpc/grpc-js': ['services/api', 'services/control'],
  '@bufbuild/protobuf': ['services/api', 'services/control', 'net', 'verify/bench'],
  'mqtt-packet': ['services/mqtt'],
  '@simplewebauthn/server': ['services/accounts'],
  '@zxcvbn-ts/language-common': ['services/accounts'],
  yauzl: ['operations/import'],
  yazl: ['verify/bench'],
  otpauth: ['services/accounts'],
  'any-ascii': ['services/directory'],
  uqr: ['web/chat'],
  'openid-client': ['services/accounts'],
  htmlparser2: ['services/parsing'],
  '@exodus/bytes': ['services/parsing'],
  'web-push': ['services/push'],
  zod: [
    'services/calls',
    'services/personal',
    'services/team',
    'services/bots',
    'operations/deploy',
    'protocol',
    'services/push',
    'console',
    'services/audit',
    'config',
    'services/accounts',
    'operations/backup',
    'services/directory',
    'services/files',
    'services/mqtt',
    'services/entry',
    'verify/check',
    'verify/chaos'
  ],
  fastify: ['console', 'services/files', 'services/entry'],
  '@fastify': ['console', 'services/files', 'services/entry'],
  aws4fetch: ['services/files', 'operations/backup'],
  nodemailer: ['services/accounts'],
  'file-type': ['services/files'],
  yaml: ['config', 'operations/deploy', 'operations/machines', 'verify/bench', 'verify/chaos'],
  '@peculiar/x509': ['services/pki'],
  unhomoglyph: ['services/directory'],
  'image-size': ['services/directory'],
  pino: ['node/observe'],
  hashring: ['protocol/table'],
  'linkify-it': ['web/chat'],
  'emoji-picker-element-data': ['web/chat', 'services/slack'],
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
