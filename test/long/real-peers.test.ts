import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { silentLog } from '@ringset/base'
import { IncomingWebhook } from '@ringset/tools/slack.ts'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { CountryDatabase } from '../../src/services/entry/countries.ts'
import { CommandLine } from '../support/command-line.ts'
import { programPath } from '../support/programs.ts'
import { TestCluster } from '../support/test-cluster.ts'

// Faster tests simulate these peers. docs/internals/testing.md lists the peers of all protocols.

const run = promisify(execFile)
let test: TestCluster
let cli: CommandLine

beforeAll(async () => {
  test = await TestCluster.startSmall()
  cli = new CommandLine(test.directory, test.directory)
})
afterAll(async () => {
  await cli?.close()
  await test?.close()
})

async function webhookOf(group: string) {
  await test.cluster.control.api.createGroup({ group, owner: 'ann' })
  const { url } = await cli.json<{ url: string }>(
    'app',
    'webhook',
    'create',
    group,
    'Alerts',
    '--as',
    'ann'
  )
  const lastText = async () =>
    (await test.logicClient().history('ann', { group }, 1, 99)).messages.at(-1)?.text
  return { url, lastText }
}

it("Slack's own client posts to an incoming webhook, and understands its answers", async () => {
  const { url, lastText } = await webhookOf('slack')
  const webhook = new IncomingWebhook(url, { username: 'ci', icon_emoji: ':ghost:' })
  expect(await webhook.send('Grüße')).toEqual({ text: 'ok' })
  expect(await lastText()).toBe('Grüße')
  await webhook.send({ blocks: [{ type: 'section', text: { type: 'mrkdwn', text: '*done*' } }] })
  expect(await lastText()).toBe('**done**')
  await expect(webhook.send({})).rejects.toMatchObject({ code: 'slack_webhook_http_error' })
})

it('Apprise posts to an incoming webhook as it does to Mattermost', async () => {
  const { url, lastText } = await webhookOf('a'.repeat(64))
  const { host, pathname } = new URL(url)
  const token = pathname.split('/hooks/')[1]!.replace('/', '.')
  await run(programPath('Apprise'), ['--body', 'Grüße', `mmost://${host}/v1/${token}`])
  expect(await lastText()).toBe('Grüße')
})

it.each([24, 28, 32])(
  "a database of MaxMind's writer with records of %i bits is read",
  async bits => {
    programPath("MaxMind's writer")
    const file = join(test.directory, 'countries.mmdb')
    const script = `
    my $tree = MaxMind::DB::Writer::Tree->new(
      ip_version => 6, record_size => ${bits}, alias_ipv6_to_ipv4 => 1, database_type => 'Country',
      languages => ['en'], description => { en => 'test' },
      map_key_type_callback => sub { $_[0] eq 'iso_code' ? 'utf8_string' : 'map' });
    $tree->insert_network('5.6.0.0/16', { country => { iso_code => 'DE' } });
    $tree->insert_network('2400:4000::/22', { registered_country => { iso_code => 'JP' } });
    open my $out, '>:raw', $ARGV[0];
    $tree->write_tree($out);`
    await run(programPath('Perl'), ['-MMaxMind::DB::Writer::Tree', '-e', script, file])
    const database = new CountryDatabase(file, silentLog)
    const addresses = ['5.6.7.8', '::ffff:5.6.7.8', '2400:4000::1', '9.9.9.9']
    expect(addresses.map(one => database.countryOf(one))).toEqual(['DE', 'DE', 'JP', undefined])
  }
)
