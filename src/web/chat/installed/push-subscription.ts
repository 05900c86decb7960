import { type BasicClient, Push, RingsetError } from '@ringset/sdk/client'

/** Rejects if the entry point or the push service of the browser does not respond. */
export async function subscribe(
  client: BasicClient,
  manager: PushManager,
  showsText: boolean
): Promise<'subscribed' | 'disabled'> {
  const push = new Push(client)
  try {
    const options = { userVisibleOnly: true, applicationServerKey: await push.key() }
    const subscription = await manager.subscribe(options).catch(async error => {
      // This error means that a subscription exists for another key: the cluster was recreated.
      if (error.name !== 'InvalidStateError') throw error
      await (await manager.getSubscription())?.unsubscribe()
      return await manager.subscribe(options)
    })
    await push.subscribe(subscription.toJSON(), { showsText })
    return 'subscribed'
  } catch (error) {
    if (error instanceof RingsetError && error.code === 'PUSH_DISABLED') return 'disabled'
    throw error
  }
}

/** Unsubscribes in the browser first, which works offline and makes the push service cancel it. */
export async function unsubscribe(client: BasicClient, manager: PushManager): Promise<void> {
  await (await manager.getSubscription())?.unsubscribe()
  await new Push(client).unsubscribe()
}
