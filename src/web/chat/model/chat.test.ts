import { describe, expect, it } from 'vitest'
import { FakeClient } from '../../../../test/page/fake-client.ts'
import { Chat } from './chat.ts'

describe('the chat of a user', () => {
  it('opens no conversation for a name that no other user can have', () => {
    const chat = new Chat(new FakeClient({ user: 'ann' }).asClient(), 'ann')
    for (const name of ['ann', 'x'.repeat(65), 'a\nb']) {
      chat.openWith('bob')
      expect(chat.open.value?.peer).toBe('bob')
      chat.openWith(name)
      expect(chat.open.value).toBeUndefined()
    }
    chat.stop()
  })
})
