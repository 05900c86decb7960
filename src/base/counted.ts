/** Formats a number with thousands separators: 12,345. */
export function grouped(value: number): string {
  // Avoid `toLocaleString`: its first call loads locale data, which delays a command by 20 ms.
  return `${Math.round(value)}`.replace(/\B(?=(\d{3})+$)/g, ',')
}

/** Formats a count with its noun: `1 fault`, `7 faults`. */
export function counted(value: number, one: string, many = `${one}s`): string {
  return `${grouped(value)} ${value === 1 ? one : many}`
}
