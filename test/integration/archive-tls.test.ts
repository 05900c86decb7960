import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { Database } from '../../src/services/adapters/archive/database.ts'
import { tryVerification } from '../../src/services/adapters/archive/database-connection.ts'
import { layoutConfig } from '../../src/verify/bench/bench-cluster.ts'
import { certificateFiles } from '../support/certificates.ts'
import { CommandLine } from '../support/command-line.ts'
import { Postgres } from '../support/receivers.ts'

const query =
  "SELECT CASE WHEN ssl THEN 'TLS' ELSE 'plain' END AS how FROM pg_stat_ssl WHERE pid = pg_backend_pid()"
const [own, other] = (['first', 'second'] as const).map(name => certificateFiles(name).certificate)
const queries = [
  '',
  'sslmode=disable',
  'sslmode=prefer',
  'sslmode=require',
  'ssl=true',
  `sslmode=require&sslrootcert=${other}`,
  'sslmode=verify-ca',
  `sslmode=verify-ca&sslrootcert=${own}`,
  `sslmode=verify-ca&sslrootcert=${other}`,
  'sslmode=verify-full',
  `sslmode=verify-full&sslrootcert=${own}`,
  'sslmode=on'
]

async function byRingset(url: string) {
  const database = new Database({ url, schema: 'public', timeoutMs: 30_000 })
  const rows = database.transaction('read', sql => sql(query)).finally(() => database.close())
  return await rows.then(
    ([{ how }]) => how,
    () => 'refused'
  )
}

it('the archive connects as psql does, to a server without and with TLS', async () => {
  const postgres = await new Postgres().start()
  onTestFinished(() => postgres.close())
  const byPsql = (url: string) => {
    try {
      return postgres.psql(url, query)
    } catch {
      return 'refused'
    }
  }
  for (const usual of ['plain', 'TLS']) {
    for (const url of queries.map(one => `${postgres.url}?${one}`))
      expect(await byRingset(url), url).toBe(byPsql(url))
    expect(await byRingset(postgres.url)).toBe(usual)
    await postgres.kill()
    postgres.offerTls()
    await postgres.start()
  }
})

it('a server that offers TLS, but admits nobody with it, is refused with the remedy', async () => {
  const postgres = new Postgres()
  onTestFinished(() => postgres.close())
  postgres.offerTls()
  writeFileSync(join(postgres.directory, 'pg_hba.conf'), 'hostnossl all all all trust\n')
  await postgres.start()
  const database = new Database({ url: postgres.url, schema: 'public', timeoutMs: 30_000 })
  onTestFinished(() => database.close())
  await expect(database.transaction('read', sql => sql(query))).rejects.toThrow('sslmode=disable')
  expect(await byRingset(`${postgres.url}?sslmode=disable`)).toBe('plain')
})

it('a server on another machine is verified, unless the URL says otherwise', async () => {
  const postgres = await new Postgres().start()
  onTestFinished(() => postgres.close())
  // This number is 127.0.0.1 too, but it does not count as a name of this machine.
  const remote = postgres.url.replace('127.0.0.1', '2130706433')
  const folder = mkdtempSync(join(tmpdir(), 'ringset-archive-tls-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const check = async (url: string) => {
    const events = { sinks: [{ id: 'archive', type: 'postgres', url }] }
    const config = { ...(await layoutConfig({ layout: 'single' })), events }
    writeFileSync(join(folder, 'cluster.yaml'), JSON.stringify(config))
    return await new CommandLine(folder, folder).run('config', 'check', 'cluster.yaml')
  }

  for (const [advice, how] of [
    ['sslmode=disable', 'plain'],
    ['sslmode=require', 'TLS']
  ] as const) {
    for (const url of [remote, `${remote}?ssl=true`, `${remote}?sslrootcert=${other}`])
      expect(await byRingset(url), url).toBe('refused')
    const refusal = await check(remote)
    expect(refusal).toMatchObject({ code: 1, stderr: expect.stringContaining(advice) })
    expect(await byRingset(`${remote}?${advice}`)).toBe(how)
    expect(await tryVerification(`${remote}?${advice}`)).toBe('passed')
    expect(await tryVerification(postgres.url)).toBe('passed')
    await postgres.kill()
    expect(await tryVerification(remote)).toBe('unreachable')
    postgres.offerTls()
    await postgres.start()
  }
})
