/**
 * The size of the core and of each feature, and the number of other files of the server whose code
 * still names the feature: `node --import tsx test/support/measure-features.ts`. Tests and
 * generated files do not count.
 */
import { nodeFeatures } from '@ringset/features/node-features.ts'
import { readText, writtenFiles } from '../tidy/files.ts'

/** For features whose name is also an ordinary word, or not their only term. */
const terms: Record<string, RegExp> = {
  bots: /\bbots?(?![a-z])|Bots?(?![a-z])/,
  calls: /protocol\/calls|'call\.|'calls[:']|listCalls|janus|coturn|mediaServer/i,
  import: /importedAtMs|'IMPORT|message\.imported|\bimport: /,
  'link-previews': /linkPreview|previewOf/i,
  push: /pushRecords|pushEndpoint|WEB_PUSH|protocol\/push\/(?!notify)|apns|push\.requested/i,
  schedule: /scheduleRecords|reminder|scheduled message/i,
  'slack-format': /\bSlack\b/,
  sms: /\bsms|SMS/,
  'webhook-sink': /events\.webhooks|operatorRecords\.webhook|sink-webhook/,
  'nats-sink': /\bnats/i,
  'clickhouse-sink': /clickhouse/i
}

const sources = writtenFiles().filter(path => /^(src|cmd)\/.*(?<!\.test|\.fixture)\.ts$/.test(path))
const linesIn = (folder: string): number =>
  sources
    .filter(path => path.startsWith(`${folder}/`))
    .reduce((sum, path) => sum + readText(path).split('\n').length - 1, 0)
const packages = new Set(sources.map(path => /^(src\/)?[^/]+/.exec(path)![0]))
const core = [...packages].filter(folder => !/\/(features|sdk|verify|web)$/.test(folder))
const coreCode = sources
  .filter(path => core.some(folder => path.startsWith(folder)))
  .map(path => readText(path).replaceAll(/^\s*(\/?\*|\/\/).*/gm, ''))

const rows = [
  ...core.map(folder => [folder, linesIn(folder), '']),
  ...nodeFeatures.map(({ name }) => {
    const term = terms[name] ?? new RegExp(name, 'i')
    return [name, linesIn(`src/features/${name}`), coreCode.filter(code => term.test(code)).length]
  })
]
for (const row of [['part', 'lines', 'named in other files'], ['---', '---', '---'], ...rows]) {
  process.stdout.write(`| ${row.join(' | ')} |\n`)
}
