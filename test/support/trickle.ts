import type { Socket } from 'node:net'
import { setImmediate as nextTurn } from 'node:timers/promises'

/**
 * Sends a chunked body to a reader in this process, one chunk for each of its reads. Node merges
 * the chunks that arrive together.
 */
export async function trickle(socket: Socket, chunkBytes: number, count: number): Promise<void> {
  const chunk = `${chunkBytes.toString(16)}\r\n${'a'.repeat(chunkBytes)}\r\n`
  socket.setNoDelay()
  for (let sent = 0; sent < count && socket.writable; sent++) {
    socket.write(chunk)
    await nextTurn()
  }
  if (socket.writable) socket.write('0\r\n\r\n')
}
