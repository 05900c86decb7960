import { streamAnnouncement } from '@ringset/sdk/client'
import { t } from '../../language/language.ts'
import type { Chat } from '../../model/chat.ts'
import { explanation } from '../../model/explanation.ts'
import type { OpenRoom } from '../../model/open-room.ts'
import { rowsOf } from '../../model/rows.ts'
import { Avatar } from '../avatar.tsx'
import { CallButtons } from '../calls/call-buttons.tsx'
import { copyText } from '../clipboard.ts'
import { IconButton } from '../icon-button.tsx'
import { CopyIcon, SignOutIcon } from '../icons.tsx'
import { linkTo, returnToList } from '../page-state.ts'
import { Composer } from './composer.tsx'
import { Header } from './conversation.tsx'
import { Rows, Scroller } from './message-list.tsx'
import { ObstacleNote } from './obstacle-note.tsx'
import { roomStatus } from './room-status.ts'

/** The maximum body size of a room message. */
const limitBytes = 4_096

export function RoomView({ chat, open }: { readonly chat: Chat; readonly open: OpenRoom }) {
  const { name } = open.room
  const { state, error, readOnly } = open.snapshot.value
  const announcement = open.items.value.findLast(
    item => item.kind === 'message' && item.text === streamAnnouncement
  )
  // Any user can post the announcement, so limit it to one request every five seconds.
  const news = announcement && Math.floor(announcement.atMs / 5_000)
  const leave = (): void => {
    chat.leaveRoom(open)
    returnToList()
  }
  return (
    <main class="conversation" aria-label={t.room.label(name)}>
      <Header avatar={<Avatar name={name} kind="room" />} title={name} status={roomStatus(open)}>
        <CallButtons chat={chat} place={`room/${name}`} news={news} />
        <IconButton
          icon={CopyIcon}
          label={t.room.copyLink}
          onClick={() => copyText(chat.notices, linkTo({ kind: 'room', name }))}
        />
        <IconButton icon={SignOutIcon} label={t.room.leave} onClick={leave} />
      </Header>
      <div class="messages">
        <Scroller label={t.conversation.messagesIn(name)}>
          <li class="start-of-conversation">
            <p>{t.room.beginning}</p>
          </li>
          <Rows chat={chat} open={undefined} rows={rowsOf(open.items.value)} />
        </Scroller>
      </div>
      {state === 'left' && error ? (
        <ObstacleNote
          chat={chat}
          text={explanation(error)}
          actions={{ [t.common.tryAgain]: () => open.room.join() }}
        />
      ) : readOnly ? (
        <ObstacleNote chat={chat} text={t.room.readOnly} />
      ) : (
        <Composer
          chat={chat}
          title={name}
          draft={open.draft}
          limitBytes={Math.min(limitBytes, chat.bodyLimitBytes.value)}
          onSend={() => open.sendDraft()}
        />
      )}
    </main>
  )
}
