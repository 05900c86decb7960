import { randomUUID } from 'node:crypto'
import { createServer } from 'node:net'
import { beforeEach, describe, expect, it } from 'vitest'
import { dynamicPortsFrom, isFree } from './free-ports.ts'

const portsPerBlock = 256
const blockOf = (port: number): number => Math.floor(port / portsPerBlock)

/** The ports that another process would choose. */
async function chooser(): Promise<(count: number) => Promise<number[]>> {
  // The query string forces a new module instance. `vi.resetModules` would make later test files
  // reload every module.
  const path = `./free-ports.ts?instance=${randomUUID()}`
  return (await import(path)).freePorts
}

describe('free ports', () => {
  let freePorts: (count: number) => Promise<number[]>
  beforeEach(async () => {
    freePorts = await chooser()
  })

  it('are unique and outside the range for outgoing connections', async () => {
    const ports = [...(await freePorts(40)), ...(await freePorts(40))]
    expect(new Set(ports).size).toBe(80)
    expect(Math.max(...ports)).toBeLessThan(dynamicPortsFrom)
    expect(Math.min(...ports)).toBeGreaterThan(1_024)
  })

  it('differ from the reserved ports of another process', async () => {
    const others = [await chooser(), await chooser(), await chooser()]
    const chosen = await Promise.all([freePorts, ...others].map(choose => choose(30)))
    expect(new Set(chosen.map(ports => blockOf(ports[0]!))).size).toBe(4)
    expect(new Set(chosen.flat()).size).toBe(120)
  })

  it('exclude ports in use', async () => {
    const [first] = await freePorts(130)
    const server = createServer()
    await new Promise<void>(resolve => server.listen(first! + 1, '127.0.0.1', resolve))
    try {
      expect(await isFree(first! + 1)).toBe(false)
      // More than half of the range is used, so allocation wraps around.
      expect(await freePorts(2)).toEqual([first, first! + 2])
    } finally {
      await new Promise(resolve => server.close(resolve))
    }
    expect(await isFree(first! + 1)).toBe(true)
  })

  it('come from the operating system when the range is used up', async () => {
    const ports = await freePorts(300)
    expect(new Set(ports).size).toBe(300)
    // Other programs may be using some ports in the range.
    const own = ports.filter(port => blockOf(port) === blockOf(ports[0]!))
    expect(own.length).toBeLessThan(256)
    expect(own.length).toBeGreaterThan(100)
  })
})
