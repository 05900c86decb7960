import { readFileSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'
import { connect, SecondFactor } from '@ringset/sdk/client'
import { describe, expect, it, onTestFinished } from 'vitest'
import { restoreBackup } from '../../src/operations/backup/restore-backup.ts'
import {
  fileOf,
  observeServices,
  releaseConfig,
  releaseFolder,
  upgradable
} from '../releases/release-cluster.ts'
import { replayLogs } from '../releases/stored-kinds.ts'
import { CommandLine } from '../support/command-line.ts'
import { post } from '../support/entry-harness.ts'
import { Postgres } from '../support/receivers.ts'
import { teamPassword as password } from '../support/team.ts'
import { TestCluster } from '../support/test-cluster.ts'

describe.each(upgradable)('version %s', version => {
  const read = (name: string): Buffer => readFileSync(fileOf(version, name))

  it('has written records that match the schemas of this build', async () => {
    const directory = await releaseFolder((await releaseConfig()).config, version)
    onTestFinished(() => rmSync(directory, { recursive: true }))
    expect(await replayLogs(directory)).not.toContain('record account')
  })

  it('has written data that this build serves, backs up and restores', async () => {
    const postgres = await new Postgres().start()
    onTestFinished(() => postgres.close())
    postgres.load(gunzipSync(read('archive.sql.gz')).toString())
    const layout = await releaseConfig(postgres.url)
    const { config, entry, apiUrl } = layout
    const test = await TestCluster.startIn(await releaseFolder(config, version), config)
    onTestFinished(() => test.close())
    const { secrets, seen } = JSON.parse(read('services.json').toString())
    expect(await observeServices({ ...layout, test })).toMatchObject(seen)

    const backupDirectory = join(test.directory, 'backup')
    await new CommandLine(test.directory, test.directory).json('backup', 'create', backupDirectory)
    const copy = await releaseConfig(postgres.url)
    const configFile = join(test.directory, 'copy.yaml')
    const dataDirectory = join(test.directory, 'copy')
    writeFileSync(configFile, JSON.stringify(copy.config))
    await restoreBackup({ backupDirectory, configFile, dataDirectory })
    const restored = await TestCluster.startIn(dataDirectory, configFile)
    onTestFinished(() => restored.close())
    await restored.open({ backup: backupDirectory, former: test.cluster.control })
    expect(await observeServices({ ...copy, test: restored })).toMatchObject(seen)

    const { ticket } = await connect({ entry, user: 'mei', password }).catch(error => error.facts)
    const step = new SecondFactor(entry, ticket)
    await step.prove({ code: secrets.recoveryCode })
    await using mei = await connect({ entry, ...(await step.finish()) })
    // If a set answers late, the message is retried, and its refusal becomes CANCELLED.
    let code = 'CANCELLED'
    while (code === 'CANCELLED')
      code = await mei.send({ to: 'deactivated' }, 'x').then(String, error => error.code)
    expect(code).toBe('USER_DEACTIVATED')
    await expect(test.client('banned').connect()).rejects.toMatchObject({ code: 'BANNED' })
    for (const key of [secrets.apiKey, secrets.botKey])
      expect(
        (await post(`${apiUrl}/v1/get-key`, {}, { authorization: `Bearer ${key}` })).status
      ).toBe(200)
    const posted = await fetch(entry + secrets.webhookPath, {
      method: 'POST',
      body: '{"text":"a"}'
    })
    expect(await posted.text()).toBe('ok')
    expect((await test.logicClient().sequence('orders', 1)).first).toBeGreaterThan(100)
  })
})
