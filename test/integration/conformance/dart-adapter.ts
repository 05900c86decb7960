import { mkdtempSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { onTestFinished } from 'vitest'
import { type DartDriver, startDartDriver } from '../../support/dart.ts'
import type { Adapter, LaunchApp, Report, Setup, Start, StoreAdapter } from './adapter.ts'

const newFile = (): string => join(mkdtempSync(join(tmpdir(), 'ringset-store-')), 'client.db')

async function open(setup: Setup, file: string, report: Report): Promise<DartDriver> {
  const driver = await startDartDriver(report)
  onTestFinished(driver.kill)
  const api = `http://127.0.0.1:${setup.httpPort}`
  await driver.run({ do: 'open', file, api, uid: setup.uid, token: setup.token() })
  return driver
}

function startFrom(setup: Setup, file: string): Start {
  return async report => {
    const driver = await open(setup, file, report)
    await driver.run({ do: 'online' })
    return {
      send: (to, text) => driver.run({ do: 'send', to, text }),
      async copy() {
        const copy = newFile()
        await driver.run({ do: 'copy', file: copy })
        return startFrom(setup, copy)
      },
      stop: driver.stop
    }
  }
}

export const dartAdapter: Adapter = {
  name: 'SDK for Dart',
  position: 'client',
  create: setup => startFrom(setup, newFile())
}

export const dartStore: StoreAdapter = {
  name: 'dart',
  async start(setup, folder) {
    const driver = await open(setup, join(folder, 'client.db'), () => {})
    return {
      online: () => driver.run({ do: 'online' }),
      readAll: session => driver.run({ do: 'read', session }),
      lost: () => driver.run({ do: 'lost' }),
      shownOffline: () => driver.run({ do: 'shown' }),
      stop: driver.stop,
      kill: driver.kill
    }
  }
}

/** All launches share one process, whose start takes longer than a check. */
export function dartApp(driver: DartDriver): LaunchApp {
  return async ({ user: uid, folder, url: entry, ...others }) => {
    const file = join(folder, 'client.db')
    const failure = await driver
      .run({ do: 'open', file, uid, entry, api: `${entry}/api`, ...others })
      .catch(error => error.code as string)
    return {
      outcome: async () => failure || (await driver.run<string>({ do: 'outcome' })),
      texts: peer => driver.run({ do: 'texts', peer }),
      write: (peer, text) => driver.run({ do: 'write', peer, text }),
      damage: async () => (await driver.run<never>({ do: 'damage' })) ?? undefined,
      signOut: () => driver.run({ do: 'signOut' }),
      stop: () => driver.run({ do: 'close' })
    }
  }
}
