import { readFileSync } from 'node:fs'
import { dataFolder } from '@ringset/control/config'
import { ClusterControl } from '@ringset/control/interface'
import { replaceFile } from '@ringset/control/machine'
import { LogicClient } from '@ringset/sdk/internal/backend'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { CommandLine } from '../../support/command-line.ts'
import { post } from '../../support/entry-harness.ts'
import { TestCluster } from '../../support/test-cluster.ts'

let test: TestCluster
let cli: CommandLine
beforeAll(async () => {
  test = await TestCluster.startOnThree()
  cli = new CommandLine(test.directory, test.directory)
})
afterAll(async () => {
  cli?.close()
  await test?.close()
})

const patience = { timeout: 20_000, interval: 200 }

it('the secret and the authority are replaced under traffic, and users stay signed in', async () => {
  const folder = dataFolder(test.directory)
  const entry = (await test.status()).entries[0]!.url
  const renew = (renewal: unknown) => post(`${entry}/v1/token`, { renewal })
  const signedIn = (await post(`${entry}/v1/login`, { user: 'carol' })).body
  const [ann] = await test.usersOf('s1', 1, 'ann')
  const [bob] = await test.usersOf('s2', 1, 'bob')
  const sender = test.client(ann!)
  const receiver = test.client(bob!)
  const received: number[] = []
  receiver.on('message', ({ msgid }) => void received.push(msgid))
  await Promise.all([sender.connect(), receiver.connect()])
  await cli.json('deploy', 'pki', 'issue', 'backend', 'orders')
  const credentialFile = folder.issuedFile('backend', 'orders')
  const oldCredential = readFileSync(credentialFile, 'utf8')
  const addresses = [test.peerAddress('m1')]
  await using backend = new LogicClient({ addresses, credentialFile })
  let sent = 0
  let isDone = false
  const traffic = (async () => {
    for (; !isDone; sent += 2) {
      await sender.send({ to: bob! }, 'of a device')
      await backend.append({ uid: ann!, to: bob!, body: 'of a back end' })
    }
  })()
  traffic.catch(() => {})

  for (const step of ['begin', 'switch']) {
    for (const key of ['secret', 'ca']) await cli.json('deploy', 'pki', 'rotate', key, step)
  }
  await cli.json('deploy', 'pki', 'rotate', 'ca', 'finish')
  const renewed = (await renew(signedIn.renewal)).body
  const early = await cli.run('deploy', 'pki', 'rotate', 'secret', 'finish')
  expect(early.stderr).toContain('ROTATION_OUT_OF_ORDER')
  await cli.json('deploy', 'pki', 'rotate', 'secret', 'finish', '--force')

  await expect.poll(async () => (await renew(signedIn.renewal)).status, patience).toBe(401)
  expect((await renew(renewed.renewal)).status).toBe(200)
  const control = `127.0.0.1:${test.cluster.config.nodes[0]!.controlPort}`
  await expect(ClusterControl.discover(control, test.credential)).rejects.toMatchObject({
    code: 'UNAUTHENTICATED'
  })
  await using stale = new LogicClient({ addresses, credential: oldCredential })
  await expect(stale.ready()).rejects.toMatchObject({ code: 'UNAUTHENTICATED' })
  isDone = true
  await traffic
  await expect.poll(() => received.length, patience).toBe(sent)
  expect(received).toEqual(Array.from({ length: sent }, (_, i) => i + 1))
  const doctor = async () => (await cli.run('doctor', '--verbose')).stdout
  await expect.poll(doctor, patience).toMatch(/ok +keys/)

  replaceFile(folder.secretFile, 'damaged')
  await expect.poll(doctor, patience).toMatch(/fail +keys +the secret file of node/)
  expect((await renew(renewed.renewal)).status).toBe(200)
})
