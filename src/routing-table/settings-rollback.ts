/**
 * The settings that hold the state of sinks, which have commands of their own. A webhook's address
 * and secret are in a record without a history, so an earlier list would drop a new webhook, or
 * name a record that is gone.
 */
export const sinkSettings: readonly string[] = ['events.webhooks', 'events.paused']

/** The overrides after a rollback, by name: those of an earlier version, with the present sinks. */
export function rolledBack<T>(
  present: Readonly<Record<string, T>>,
  earlier: Readonly<Record<string, T>>
): Record<string, T> {
  return Object.fromEntries([
    ...Object.entries(earlier).filter(([name]) => !sinkSettings.includes(name)),
    ...Object.entries(present).filter(([name]) => sinkSettings.includes(name))
  ])
}
