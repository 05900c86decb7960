/**
 * Returns the part of a client address by which limits are keyed. For IPv6 this is the /64 network,
 * because a client can use any address in it. The result is short for any input, because a proxy
 * may forward an arbitrary value from the client.
 */
export function networkOf(address: string): string {
  const plain = address.replace(/^::ffff:(?=\d+\.)/i, '').replace(/%.*$/, '')
  // Build a new string, because a substring keeps the whole string, such as a large header, in
  // memory.
  if (/^[\d.]{7,15}$/.test(plain)) return plain.split('.').map(Number).join('.')
  if (!/^[\da-f:.]{2,45}$/i.test(plain)) return 'unknown'
  const [head = '', tail] = plain.split('::')
  const groups = head === '' ? [] : head.split(':')
  const last = tail ? tail.split(':') : []
  const missing = tail === undefined ? 0 : Math.max(0, 8 - groups.length - last.length)
  const all = [...groups, ...Array(missing).fill('0'), ...last]
  return `${all.slice(0, 4).join(':')}::/64`
}
