import { packet } from '@ringset/protocol/packets'
import { expect, it } from 'vitest'
import { TabRooms } from './tab-rooms.ts'

it('the connection leaves a room with the last tab', () => {
  const rooms = new TabRooms()
  const leave = packet('ROOM_LEAVE', { room: 'lobby' })
  for (const tab of ['a', 'b', 'c']) {
    expect(rooms.passes(tab, packet('ROOM_JOIN', { room: 'lobby', after: 0 }))).toBe(true)
  }
  expect(rooms.passes('a', leave)).toBe(false)
  expect(rooms.closed('b')).toEqual([])
  expect(rooms.closed('c')).toEqual([leave])
})
