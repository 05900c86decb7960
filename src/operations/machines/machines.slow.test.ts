import { testDeployment } from '@ringset/test/support/deployment.ts'
import { expect, it } from 'vitest'
import { readDeployment } from '../deploy/deploy.ts'
import { changeSetup, pathsOf, write } from '../deploy/deploy-folder.ts'
import { edited } from '../deploy/edits.ts'
import { listenPorts, proxyFiles } from '../deploy/nginx.ts'
import { DeployedSets } from './deployed-sets.ts'
import { mustBeCurrent, openChange } from './machines.ts'
import { replicasOf } from './placement.ts'
import type { Request } from './plan.ts'
import type { Site } from './site.ts'
import { awaitStore, copiesFault, eraseFault, repairMasters } from './store.ts'

const at = (...numbers: number[]) => numbers.map(number => `10.0.0.${number}`)
const store = { kind: 'seaweedfs' } as const

/** Applies each edit twice, as after an interruption. */
async function follow(directory: string, request: Partial<Request>) {
  const { steps } = await openChange(directory, { add: [], remove: [], ...request }, '', false)
  for (const step of steps) {
    if (step.do !== 'configure') continue
    const once = edited(readDeployment(directory).text, step.edit)
    write(pathsOf(directory).config, edited(once, step.edit))
    changeSetup(directory, step.setup)
  }
  const { config, setup } = readDeployment(directory)
  const replicas = replicasOf(config.nodes)
  expect(replicas.filter(({ joins }) => joins)).toEqual([])
  const routers = replicas.filter(({ group }) => group === 's1').map(({ node }) => node)
  return {
    steps: steps.map(step => step.do).join(' '),
    routers,
    setup,
    proxies: config.entry.trustedProxies
  }
}

it('one server grows with its layout, and its files move first', async () => {
  const { directory } = await testDeployment(1, { processes: 'set' })
  await expect(follow(directory, { add: at(2, 3) })).rejects.toThrow('must share the files')
  await expect(follow(directory, { add: at(2), store })).rejects.toThrow('three machines')
  await expect(follow(directory, { add: at(1, 2) })).rejects.toThrow('already')
  await expect(follow(directory, { add: at(1), store })).rejects.toThrow('already')
  await expect(follow(directory, { remove: at(1) })).rejects.toThrow('last machine')
  expect(await follow(directory, { add: at(2, 3), store })).toMatchObject({
    steps: 'configure copy roll finish configure join configure roll verify',
    routers: ['m1-s1', 'm2-s1', 'm3-s1']
  })
})

it('a new set gets its own processes without a restart, and each set keeps its layout', async () => {
  const { directory } = await testDeployment(1)
  const nodes = () => readDeployment(directory).config.nodes.map(({ id }) => id)
  const { steps } = await follow(directory, { addSet: { id: 's2', processes: 'set' } })
  expect([steps, nodes()]).toEqual(['configure', ['m1', 'm1-s2']])
  const sets = new DeployedSets({ directory } as Site)
  expect(await sets.planAddition({ id: 's2', processes: 'set' })).toBeUndefined()
  await expect(sets.planAddition({ id: 's1', processes: 'set' })).rejects.toThrow('`machine`')
  await follow(directory, { addSet: { id: 's3' } })
  await follow(directory, { add: at(2, 3), store })
  expect(nodes()).toEqual(['m1', 'm2', 'm3'].flatMap(id => [id, `${id}-s2`, `${id}-s3`]))
})

it('groups and the store keep three machines, and no number is used twice', async () => {
  const { directory, paths } = await testDeployment(3, { store, sets: 1 })
  await expect(follow(directory, { remove: at(3) })).rejects.toThrow('three machines')
  expect(await follow(directory, { remove: at(1), add: at(4) })).toMatchObject({
    steps: 'configure join leave stop replicate configure roll replicate verify',
    routers: ['m2', 'm3', 'm4'],
    setup: { seaweedfs: at(2, 3, 4) },
    proxies: ['127.0.0.1', ...at(2, 3, 4)]
  })
  expect((await follow(directory, { remove: at(1), add: at(4) })).steps).toBe('')
  expect((await follow(directory, { add: at(4), store })).steps).toBe('')
  await expect(follow(directory, { remove: at(2), add: at(4) })).rejects.toThrow('already')
  await expect(follow(directory, { remove: at(9) })).rejects.toThrow('no machine')
  await follow(directory, { add: at(5) })
  await follow(directory, { remove: at(5) })
  await follow(directory, { add: at(5) })
  expect((await follow(directory, { remove: at(2) })).routers).toEqual(['m3', 'm4', 'm6-r7'])

  const open = (number: number, abandons = false) =>
    openChange(directory, { add: at(number), remove: [] }, 'add', abandons)
  write(paths.change, JSON.stringify({ ...(await open(8)), done: 1 }))
  expect((await open(8)).done).toBe(1)
  await expect(open(9)).rejects.toThrow('unfinished')
  expect((await open(9, true)).done).toBe(0)

  const site = { directory, shell: () => Promise.reject(new Error('lost')) } as unknown as Site
  const other = { add: at(9), remove: [] }
  await expect(mustBeCurrent(site, other)).rejects.toThrow('unfinished')
  await expect(mustBeCurrent(site, other, true)).rejects.toThrow('lost')
})

it('a new domain replaces each address with the former one, even after an edit by hand', async () => {
  const { directory, paths, read } = await testDeployment(3, { store, calls: true })
  write(
    paths.config,
    read('cluster.yaml').replace(/(?<=publicUrl: "https:..)chat.example.com/, '10.0.0.9')
  )
  const request = { add: [], remove: [], domain: { url: 'https://10.0.0.9' } }
  const { steps, notes } = await openChange(directory, request, 'domain', false)
  const { edit } = steps.find(step => step.do === 'configure')!
  const text = edited(edited(read('cluster.yaml'), edit), edit)
  expect(text.split('\n').filter(line => line.includes('chat.example.com'))).toEqual([
    expect.stringContaining('origins:')
  ])
  expect(notes[0]).toContain('Passkeys')
})

it('a copy on a lost machine does not count, although SeaweedFS still lists it', () => {
  const server = (host: string, ...ids: number[]) =>
    `  DataNode ${host}:7062 hdd\n${ids.map(id => `    volume Id:${id}, Size:8\n`).join('')}`
  const listing = `${server('a', 1, 2)}${server('b', 1)}${server('c', 2)}total size`
  expect(copiesFault(listing, ['a', 'b', 'c'])).toBeUndefined()
  expect(copiesFault(listing, ['a', 'b'])).toContain('1 volume')
  expect(copiesFault(listing, ['a', 'd'])).toContain('is not running')
})

it('a former member of the store keeps a volume that no other machine has', () => {
  const listing =
    '  DataNode a:7062 hdd\n    volume Id:1, Size:8\n    volume Id:12, Size:8\ntotal size'
  const names = '1.dat\n1.idx\nnames\nringset-files_12.dat\n'
  expect(eraseFault(listing, 'b', names)).toBeUndefined()
  expect(eraseFault(listing, 'b', `${names}ringset-files_2.dat\n`)).toContain(
    'only b has ringset-files_2.dat:'
  )
  expect(eraseFault('error', 'b', names)).toContain('has not listed')
})

it('each filer writes the entry of the bucket, even if it has it from another one', async () => {
  const hosts = ['a', 'b', 'c']
  const writers: string[] = []
  const shell = async (host: string, script: string, commands = '') => {
    if (script.endsWith('filer.sh check')) return ''
    if (commands.startsWith('s3.bucket.create')) writers.push(host)
    return 'a:7062 b:7062 c:7062 created bucket ringset-files'
  }
  await awaitStore({ shell, onProgress: () => {}, timeoutMs: 1_000 } as unknown as Site, hosts)
  expect(writers).toEqual(hosts)
})

it('accepts a SeaweedFS that refuses to create an existing bucket', async () => {
  const shell = async (_: string, script: string, commands = '') => {
    if (script.endsWith('filer.sh check')) return ''
    if (!commands.startsWith('s3.bucket.create')) return 'a:7062 ringset-files'
    if (!script.endsWith('2>&1 || true')) throw new Error('exit code 1')
    return 'error: bucket ringset-files already exists'
  }
  const site = { shell, onProgress: () => {}, timeoutMs: 0 } as unknown as Site
  await expect(awaitStore(site, ['a'])).resolves.toBeUndefined()
})

it('a filer that misses changes is restarted once, before the bucket is created', async () => {
  const actions: string[] = []
  let failedChecks = 2
  const shell = async (host: string, script: string, commands = '') => {
    if (script.endsWith('filer.sh check')) return host === 'b' && failedChecks-- > 0 ? 'a:7063' : ''
    if (script.includes('try-restart')) actions.push(`restart ${host}`)
    if (commands.startsWith('s3.bucket.create')) actions.push(`create ${host}`)
    return 'a:7062 b:7062 created bucket ringset-files'
  }
  const site = { shell, onProgress: () => {}, timeoutMs: 10_000 } as unknown as Site
  await awaitStore(site, ['a', 'b'])
  expect([actions, failedChecks]).toEqual([['restart b', 'create a', 'create b'], -1])
})

it.each([
  ['{"Leader":"b:7061.17061","Peers":["b:7061.17061"]}', ''],
  ['{"Leader":"b:7061.17061","Peers":["a:7061.17061"]}', 'stop stop start start'],
  ['{"Peers":["b:7061.17061"]}', 'stop stop start start'],
  ['', 'stop stop start start']
])('if one master reports `%s`, the masters get `%s`', async (status, expected) => {
  const verbs: string[] = []
  const shell = async (host: string, script: string) => {
    verbs.push(...(script.match(/(?<=systemctl )\w+/) ?? []))
    return host === 'c' ? status : '{"Leader":"b:7061.17061"}'
  }
  await repairMasters({ shell, onProgress: () => {} } as unknown as Site, ['b', 'c'])
  expect(verbs.join(' ')).toBe(expected)
})

it('new sets and machines offer TCP too, and a new domain keeps the ports', async () => {
  const { directory } = await testDeployment(1, { tcp: true })
  await follow(directory, { addSet: { id: 's2' } })
  await follow(directory, { add: at(2, 3), store })
  const domain = { url: 'https://talk.example.com', origins: [] }
  write(pathsOf(directory).config, edited(readDeployment(directory).text, { domain }))
  const ports = [10_101, 10_102, 10_201, 10_202, 10_301, 10_302]
  expect(readDeployment(directory).text.match(/tls:\/\/[\w.:]+/g)).toEqual(
    ports.map(port => `tls://talk.example.com:${port}`)
  )
  expect(proxyPorts(directory).filter(port => port > 10_000)).toEqual(ports)
})

it.each(['tls://chat.example.com:7201', 'tls://10.0.0.1:7201', 'tls://chat.example.com:9000'])(
  "the operator's own TCP address %s opens no port of the proxy",
  async address => {
    const { directory, paths } = await testDeployment(1, { tcp: true })
    write(paths.config, readDeployment(directory).text.replace(/tls:\/\/[^"]+/, address))
    expect(proxyPorts(directory)).toEqual([443, 8883])
  }
)

it('gateways that share a TCP address share its port of the proxy', async () => {
  const { directory, paths } = await testDeployment(3, { tcp: true, sets: 1 })
  write(paths.config, readDeployment(directory).text.replaceAll(/:10[23]01/g, ':10101'))
  expect(proxyPorts(directory).filter(port => port > 10_000)).toEqual([10_101])
})

function proxyPorts(directory: string): number[] {
  const { config, setup } = readDeployment(directory)
  const files = proxyFiles(config, { ...setup, host: '10.0.0.1', thumbprint: undefined })
  return listenPorts(files['proxy/nginx.conf'])
}
