import { inviteAdministrator } from '@ringset/operations/machines'
import { expect, it, onTestFinished } from 'vitest'
import { startApiCluster } from '../support/api-cluster.ts'

it('a repeated `deploy install --admin` finds the administrator, and promotes nobody', async () => {
  const { test, entry } = await startApiCluster({ entry: { signIn: 'accounts' } })
  onTestFinished(() => test.close())
  const { control, config } = test.cluster
  const accept = async (code: string | undefined) => {
    const response = await fetch(`${entry}/v1/invitation/accept`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ code, password: 'a long walk by the river' })
    })
    expect(response.status, await response.text()).toBe(200)
  }
  await accept(await inviteAdministrator(control, config, 'Ann'))
  expect(await inviteAdministrator(control, config, 'Ann')).toBeUndefined()
  await accept((await control.api.inviteAccount({ uid: 'bob' })).code)
  await expect(inviteAdministrator(control, config, 'bob')).rejects.toThrow('no administrator')
})
