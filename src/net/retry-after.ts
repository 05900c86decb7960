/** Whether an HTTP status means that a server or its proxy is rate limiting or overloaded. */
export function isBusyStatus(status: unknown): boolean {
  return status === 429 || status === 503
}

/** @param header the `Retry-After` value: seconds, or a date. */
export function retryAfterMsOf(header: string | null | undefined): number {
  if (!header) return 0
  return (/^\d+$/.test(header) ? Number(header) * 1_000 : Date.parse(header) - Date.now()) || 0
}
