import { appendFileSync } from 'node:fs'
import { basename } from 'node:path'
import { counted, RingsetError, reasonOf } from '@ringset/base'
import { type ClusterOptions, withApi, withCluster, withExample } from '@ringset/operations/cli'
import {
  clean,
  inputText,
  isConfirmed,
  note,
  ProgressLine,
  printJson,
  printText,
  withoutSecrets,
  withPlanOptions
} from '@ringset/operations/terminal'
import type { Command } from 'commander'
import type { ImportCounts } from './slack-conversation.ts'
import { type ImportPlan, importSlack } from './slack-import.ts'
import { readUserMap } from './user-map.ts'

interface ImportOptions extends ClusterOptions {
  readonly yes?: true
  readonly files: boolean
  readonly prefix?: string
  readonly userMap?: string
  readonly report?: string
}

const barColumns = 20

/** @command user import: import people and history from Slack */
export function configureImport(command: Command): void {
  withExample(command, 'ringset user import slack export.zip')
  const slack = command
    .command('slack <file>')
    .description('preview and import a Slack export; rerun to resume')
    .option('--no-files', 'link to the files at Slack instead of copying them')
    .option(
      '--user-map <file>',
      'file in which each line has a Slack name or id, a space, and a uid'
    )
    .option('--prefix <prefix>', 'import into the tenant with this prefix')
    .option(
      '--report <file>',
      'file that lists everything that was not converted (default: FILE.report.txt)'
    )
  withCluster(withPlanOptions(slack), 'ringset user import slack export.zip --yes').action(run)
}

async function run(path: string, options: ImportOptions): Promise<void> {
  const { files, json, prefix = '', report = `${basename(path)}.report.txt` } = options
  const uids = readUserMap(options.userMap === undefined ? '' : inputText(options.userMap))
  const losses: Record<string, number> = {}
  const line = new ProgressLine('after Ctrl-C, retry the command')
  let shownMs = 0
  const { plan, counts, dropped } = await withApi(options, api =>
    importSlack({
      api,
      path,
      prefix,
      files,
      uids,
      token: process.env.SLACK_TOKEN,
      confirm: plan => {
        line.end()
        append(report, '')
        return confirm(plan, options)
      },
      onLoss: (kind, where, isDropped) => {
        const what = isDropped ? `DROPPED ${kind}` : kind
        if (Object.keys(losses).length === 0) append(report, `# ${new Date().toISOString()}\n`)
        losses[what] = (losses[what] ?? 0) + 1
        append(report, `${what}\t${withoutSecrets(clean(where))}\n`)
      },
      onProgress: (step, done, total) => {
        if (performance.now() < shownMs + 100) return
        shownMs = performance.now()
        line.show(
          `${step} [${'#'.repeat((barColumns * done) / total).padEnd(barColumns)}] ${done}/${total}`
        )
      }
    })
  ).finally(() => line.end())
  if (json) printJson({ plan, imported: counts ?? null, losses, dropped, report })
  else printResult(plan, counts, losses, report)
  if (counts !== undefined && dropped > 0)
    throw new RingsetError('IMPORT_INCOMPLETE', `see the lines marked DROPPED in ${report}`)
}

function printResult(
  plan: ImportPlan,
  counts: ImportCounts | undefined,
  losses: Record<string, number>,
  report: string
): void {
  if (counts === undefined) {
    printText('Nothing was changed. Add --yes to import without confirmation.')
    return
  }
  const { skipped, ...imported } = counts
  printText(`Imported: ${listed(imported)}.`)
  if (skipped > 0) printText(`Skipped ${skipped} messages that an earlier run imported.`)
  if (Object.keys(losses).length > 0) printText(`Not converted (each is listed in ${report}):`)
  for (const [what, count] of Object.entries(losses)) printText(`  ${what}: ${count}`)
  if (plan.people.new)
    printText(
      'No one was notified. With built-in accounts, `ringset user invite UID` creates an invitation link for a new person.'
    )
}

const listed = (counts: Record<string, number>): string =>
  Object.entries(counts)
    .map(([name, count]) => `${name} ${count}`)
    .join(', ') || 'none'

async function confirm(plan: ImportPlan, options: ImportOptions): Promise<boolean> {
  const show = options.json ? note : printText
  show(`People and bots: ${listed(plan.people)}`)
  for (const { slack, uid, state } of plan.pairs)
    show(clean(`  ${slack} becomes ${uid} (${state})`))
  for (const { slack, uid } of plan.merges) show(clean(`  MERGED into ${uid}: ${slack.join(', ')}`))
  show(
    `Conversations: ${
      Object.entries(plan.conversations)
        .map(([kind, count]) => counted(count, kind))
        .join(', ') || 'none'
    }`
  )
  show(
    `Messages: ${plan.messages}, with ${counted(plan.files.count, 'file')} of ${(plan.files.sizeBytes / 1e6).toFixed(1)} MB`
  )
  if (plan.conversations.channel) show('Public channels become open groups.')
  show('An import cannot be undone.')
  for (const warning of plan.warnings) show(`Warning: ${clean(warning)}`)
  return await isConfirmed(options)
}

function append(file: string, text: string): void {
  try {
    appendFileSync(file, text, { mode: 0o600 })
  } catch (error) {
    throw new RingsetError('USAGE', `cannot write ${file}: ${reasonOf(error)}; use --report`)
  }
}
