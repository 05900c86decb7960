/**
 * The zone whose failure costs a group its majority although the voters could be spread better.
 * Undefined if there is none.
 *
 * @param voters the zone of each voter.
 * @param zones number of zones.
 */
export function decisiveZone(voters: readonly string[], zones: number): string | undefined {
  const spare = Math.ceil(voters.length / 2) - 1
  if (spare < 1 || Math.ceil(voters.length / spare) > zones) return undefined
  const held = new Map<string, number>()
  for (const zone of voters) held.set(zone, (held.get(zone) ?? 0) + 1)
  for (const [zone, count] of held) if (count > spare) return zone
  return undefined
}
