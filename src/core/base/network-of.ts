/**
 * The part of a client address that counts for limits: an IPv6 client has a /64 network, and can
 * use any address in it. The result is short for any text: a proxy may forward what a client
 * claims.
 */
export function networkOf(address: string): string {
  const plain = address.replace(/^::ffff:(?=\d+\.)/i, '').replace(/%.*$/, '')
  // Copy it: a substring keeps the whole string, such as a large header, in memory.
  if (/^[\d.]{7,15}$/.test(plain)) return plain.split('.').map(Number).join('.')
  if (!/^[\da-f:.]{2,45}$/i.test(plain)) return 'unknown'
  const [head = '', tail] = plain.split('::')
  const groups = head === '' ? [] : head.split(':')
  const last = tail ? tail.split(':') : []
  const missing = tail === undefined ? 0 : Math.max(0, 8 - groups.length - last.length)
  const all = [...groups, ...Array(missing).fill('0'), ...last]
  return `${all.slice(0, 4).join(':')}::/64`
}
