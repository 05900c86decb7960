import { createServer, type Server } from 'node:net'

/** The start of the operating system's ephemeral port range. */
export const dynamicPortsFrom = 32_768

const loopback = '127.0.0.1'
const blocksFrom = 10_240
const portsPerBlock = 256
const blockCount = (dynamicPortsFrom - blocksFrom) / portsPerBlock

/**
 * A range of ports that this process has reserved. It listens on the first port of the range as
 * long as it runs; that is how other processes detect the reservation.
 */
interface Block {
  readonly first: number
  next: number
}

let own: Promise<Block | undefined> | undefined

/**
 * Free loopback ports that stay free while their node restarts: they are outside the ephemeral
 * range, and other processes that call this function do not get them while this process runs. They
 * come from a reserved range of 256 ports, which is reused once half of it has been handed out. If
 * more ports are needed, or all ranges are reserved, the operating system chooses them without this
 * guarantee.
 */
export async function freePorts(count: number): Promise<number[]> {
  own ??= claimBlock()
  const block = await own
  const found: number[] = []
  if (block !== undefined) {
    if (block.next > block.first + portsPerBlock / 2) block.next = block.first + 1
    while (found.length < count && block.next < block.first + portsPerBlock) {
      const port = block.next++
      if (await isFree(port)) found.push(port)
    }
  }
  return [...found, ...(await anyPorts(count - found.length))]
}

/** Whether the loopback port is free. */
export async function isFree(port: number): Promise<boolean> {
  const server = await listen(port)
  if (server === undefined) return false
  await close(server)
  return true
}

/**
 * Reserves a port range. The search starts at a random range, so that concurrent processes rarely
 * compete.
 */
async function claimBlock(): Promise<Block | undefined> {
  const start = Math.floor(Math.random() * blockCount)
  for (let i = 0; i < blockCount; i++) {
    const first = blocksFrom + ((start + i) % blockCount) * portsPerBlock
    const guard = await listen(first)
    guard?.unref()
    if (guard !== undefined) return { first, next: first + 1 }
  }
  return undefined
}

/**
 * Lets the operating system choose ports. All are held until the last is found, so that none is
 * returned twice.
 */
async function anyPorts(count: number): Promise<number[]> {
  const servers = await Promise.all(Array.from({ length: count }, () => listen(0)))
  const held = servers.filter(server => server !== undefined)
  const ports = held.map(server => (server.address() as { port: number }).port)
  await Promise.all(held.map(close))
  if (held.length < count) throw new Error('no loopback port is free')
  return ports
}

function listen(port: number): Promise<Server | undefined> {
  return new Promise(resolve => {
    const server = createServer(socket => socket.destroy())
    server.once('error', () => resolve(undefined))
    server.listen(port, loopback, () => resolve(server))
  })
}

function close(server: Server): Promise<void> {
  return new Promise(resolve => server.close(() => resolve()))
}
