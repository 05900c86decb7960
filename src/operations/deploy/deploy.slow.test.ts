import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { checkConfigText } from '@ringset/control/config'
import { publicPem, testDeployment } from '@ringset/test/support/deployment.ts'
import { readText } from '@ringset/test/tidy/files.ts'
import { expect, it, onTestFinished } from 'vitest'
import { isDue } from './certificates/acme.ts'
import { initDeployment, updateDeployment } from './deploy.ts'
import { write } from './deploy-folder.ts'
import { chooseProcesses, setsMax } from './processes.ts'
import { clusterFile } from './templates.ts'

const layoutOf = (machines: number) => ({
  name: 'c',
  hosts: Array.from({ length: machines }, (_, i) => `10.0.0.${i + 1}`),
  publicUrl: 'https://chat.example.com:8443',
  sets: machines
})

it.each([
  [1, 1, 1],
  [3, 3, 3],
  [4, 3, 3],
  [8, 5, 3]
])('%d machines have %d arbiters, and %d routers each', (machines, arbiters, routers) => {
  const text = clusterFile({ ...layoutOf(machines), proxies: [] })
  const { config, problems, warnings } = checkConfigText(text)
  expect([...problems, ...warnings].map(({ rule }) => rule)).toEqual(
    machines > 1 ? ['shared-file-store'] : []
  )
  const counts = (kind: string) =>
    config!.nodes.map(({ roles }) => roles.filter(({ role }) => role === kind).length)
  expect(counts('arbiter').filter(Boolean)).toHaveLength(arbiters)
  expect(counts('router')).toEqual(Array(machines).fill(routers))
})

it('the cores decide the processes, unless these are given', () => {
  const chosen = [undefined, 2, 3, 4, 7, 8].map(cores => chooseProcesses(1, { cores }).processes)
  expect(chosen).toEqual(['machine', 'machine', 'machine', 'set', 'set', 'gateway'])
  expect(chooseProcesses(1, { cores: 64, processes: 'machine' }).processes).toBe('machine')
})

it.each([
  [1, { cores: 2 }, 1, 1],
  [1, { cores: 4 }, 3, 4],
  [1, { cores: 16 }, 7, 15],
  [3, { cores: 8 }, 3, 7],
  [3, { cores: 32 }, 15, 31],
  [5, { cores: 16 }, 10, 13],
  [1, { cores: 4_096 }, setsMax, 101],
  [1, { cores: 16, sets: 2 }, 2, 5],
  [1, { cores: 16, processes: 'set' }, 15, 16],
  [3, { cores: 2 }, 1, 1],
  [5, {}, 1, 1],
  [3, { cores: 16, processes: 'machine' }, 1, 1],
  [3, { processes: 'gateway' }, 3, 7]
] as const)(
  '%d machines with %o get %d sets and %d nodes each',
  (machines, options, sets, each) => {
    const layout = { ...layoutOf(machines), ...chooseProcesses(machines, options), proxies: [] }
    const config = checkConfigText(clusterFile(layout)).config!
    expect(config.sets).toHaveLength(sets)
    for (const host of layout.hosts) {
      expect(config.nodes.filter(node => node.host === host)).toHaveLength(each)
    }
  }
)

it.each([6, 7, 9, 12])('no process of %d small machines has two routers', machines => {
  const layout = { ...layoutOf(machines), ...chooseProcesses(machines, {}), proxies: [] }
  const { sets, nodes } = checkConfigText(clusterFile(layout)).config!
  const routers = nodes.map(({ roles }) => roles.filter(({ role }) => role === 'router').length)
  expect(sets).toHaveLength(Math.floor(machines / 3))
  expect(Math.max(...routers)).toBe(1)
})

it('each site is the home of a set', () => {
  expect(chooseProcesses(5, {}, 3).sets).toBe(3)
})

it.each([
  ['set', 3, 3, 4],
  ['gateway', 8, 8, 7],
  ['gateway', 1, setsMax, 101]
] as const)(
  'by %s, %d machines with %d sets run %d nodes each',
  (processes, machines, sets, each) => {
    const layout = { ...layoutOf(machines), sets, proxies: [] }
    const [whole, split] = [layout, { ...layout, processes }].map(one => {
      const { config, problems } = checkConfigText(clusterFile(one))
      expect(problems).toEqual([])
      const roles = config!.nodes.flatMap(({ host, zone, roles }) =>
        roles.map(role => JSON.stringify([host, zone, role]))
      )
      return { nodes: config!.nodes.length, roles: roles.sort() }
    })
    expect(split).toEqual({ nodes: machines * each, roles: whole!.roles })
  }
)

it('an update follows the configuration and keeps the secrets; a second init is refused', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'ringset-deploy-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const read = (...names: string[]) => readFileSync(join(directory, ...names), 'utf8')
  const options = { ...layoutOf(3), directory }
  const { warnings, promises } = await initDeployment(options)
  expect(warnings).toEqual([expect.stringContaining('trial-ca.pem')])
  expect(promises.map(({ level }) => level)).toEqual(['ok', 'warn', 'warn'])
  expect(promises[1]!.text).toContain('files.s3')
  const secret = read('secret')
  await expect(initDeployment(options)).rejects.toMatchObject({ code: 'USAGE' })

  const replaced = read('cluster.yaml')
    .replaceAll('10.0.0.3', '10.0.0.4')
    .replace(/\bm3\b/, 'm4')
  writeFileSync(join(directory, 'cluster.yaml'), `${replaced}files: { folder: /mnt/files }\n`)
  const { folder } = (await updateDeployment(directory)).machines[2]!
  expect(existsSync(join(directory, 'machines', '10.0.0.3'))).toBe(false)
  expect(readdirSync(join(folder, 'secrets', 'pki'))).toEqual([
    'backup-signing.key',
    'node-m4.pem',
    'recovery.age'
  ])
  expect(read('machines', '10.0.0.4', 'compose.yaml')).toContain('- "/mnt/files:/mnt/files"')
  expect(read('machines', '10.0.0.4', 'ringset.service')).toContain('Paths="-/mnt/files"')
  expect(read('machines', '10.0.0.4', 'secrets', 'secret')).toBe(secret)
  expect(read('machines', '10.0.0.1', 'proxy', 'nginx.conf')).toContain('server 10.0.0.4:7131')
  expect(read('machines', '10.0.0.1', 'proxy', 'nginx.conf')).toContain('server 10.0.0.4:7251;')

  const withoutMqtt = clusterFile({ ...options, proxies: [], mqtt: false })
  writeFileSync(join(directory, 'cluster.yaml'), withoutMqtt)
  await updateDeployment(directory)
  expect(read('machines', '10.0.0.1', 'proxy', 'nginx.conf')).not.toMatch(/^stream/m)
})

it('accepts the example of machines.md, and has the journal', async () => {
  const { directory, paths, read } = await testDeployment(3)
  const [example] = /^ {3}- id: m4[^`]*\n/m.exec(readText('docs/operate/machines.md'))!
  write(paths.config, read('cluster.yaml') + example.replaceAll(/^ /gm, ''))
  await updateDeployment(directory)
  const { nodes, events } = checkConfigText(read('machines/10.0.0.4/cluster.yaml')).config!
  expect(nodes[3]!.roles[2]).toMatchObject({ wsAddress: 'wss://chat.example.com/gateway/s1-t4' })
  expect(events.keepMs).toBe(86_400_000)
})

it('the targets for Prometheus follow the configuration, and its certificate stays', async () => {
  const { directory, paths, read } = await testDeployment(3)
  const targets = (name: string) =>
    (JSON.parse(read(`monitoring/${name}.json`)) as { targets: string[]; labels: object }[]).map(
      ({ targets, labels }) => ({ address: targets[0], ...labels })
    )
  const client = read('monitoring/client.pem')
  const text = read('cluster.yaml')
    .replaceAll('10.0.0.3', '10.0.0.4')
    .replace(/\bm3\b/, 'm4')
  write(paths.config, text)
  await updateDeployment(directory)
  const address = '10.0.0.4:7050'
  expect(targets('nodes')).toMatchObject([{}, {}, { address, __metrics_path__: '/nodes/m4' }])
  expect(targets('hosts')).toMatchObject([{}, {}, { address, instance: '10.0.0.4' }])
  expect(read('machines/10.0.0.1/monitoring/nodes.json')).toBe(read('monitoring/nodes.json'))
  expect(read('machines/10.0.0.4/proxy/metrics.conf')).toContain('location = /nodes/m4 ')
  expect(read('monitoring/client.pem')).toBe(client)

  write(paths.config, text.replace('monitorPort: 7041', 'monitorPort: 7050'))
  await expect(updateDeployment(directory)).rejects.toThrow('must not use port 7050')
})

it('copies or checks each file that the configuration names', async () => {
  const { directory, paths, read } = await testDeployment(1)
  const text = read('cluster.yaml')
  const withHook = (path: string) => {
    write(paths.config, `${text}hook: { module: ${path} }\n`)
    return updateDeployment(directory)
  }
  await expect(withHook('/etc/ringset/secrets/hook/a.mjs')).rejects.toThrow('is missing')
  await expect(withHook('/tmp/a.mjs')).rejects.toThrow('hides')
  await withHook('/opt/$a.mjs')
  expect(read('machines/10.0.0.1/install.sh')).toContain("readable '/opt/$a.mjs' 'hook.module'")
  const bytes = Buffer.from([0xff, 0, 0xfe])
  write(join(paths.otherSecrets, 'hook/a.mjs'), bytes)
  await withHook('/etc/ringset/secrets/hook/a.mjs')
  expect(readFileSync(join(paths.machines, '10.0.0.1/secrets/hook/a.mjs'))).toEqual(bytes)
})

it('never replaces a valid certificate by an expired one, and renews in the last third', async () => {
  const { directory, paths, read } = await testDeployment(1)
  const trial = read('machines/10.0.0.1/proxy/certificate.pem')
  const [expired, fresh] = await Promise.all([publicPem(-0.5), publicPem(89)])
  for (const path of [paths.certificate, paths.key]) write(path, expired)
  await expect(updateDeployment(directory)).rejects.toThrow('has expired')
  expect(read('machines/10.0.0.1/proxy/certificate.pem')).toBe(trial)

  const dueAfter = (pem: string, days: number) =>
    isDue(pem, 'chat.example.com', Date.now() + days * 86_400_000)
  expect([dueAfter(trial, 0), dueAfter(fresh, 58), dueAfter(fresh, 60)]).toEqual([
    true,
    false,
    true
  ])
  expect(isDue(fresh, 'other.example.com', Date.now())).toBe(true)
})

it('a refused init leaves the folder empty, so that the corrected one works', async () => {
  const directory = mkdtempSync(join(tmpdir(), 'ringset-deploy-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const options = { directory, hosts: ['10.0.0.1'], publicUrl: 'https://chat.example.com', sets: 1 }
  await expect(
    initDeployment({ ...options, name: 'c', store: { kind: 'folder', path: '/tmp/x' } })
  ).rejects.toMatchObject({ code: 'CONFIG_INVALID' })
  expect(readdirSync(directory)).toEqual([])
  await initDeployment({ ...options, name: 'c' })
})
