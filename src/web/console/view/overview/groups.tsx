import type {
  ClusterNode,
  Fault,
  Gateway,
  Member,
  Overview,
  RaftGroup
} from '@ringset/operations/console-api'
import { useState } from 'preact/hooks'
import { colourOf, greeting, mayAct } from '../../model/cluster.ts'
import { bytes, counted, duration, number } from '../../model/format.ts'
import { ActionButton, act, ask } from '../actions.tsx'
import { Badge, Card, Dialog, Facts, IconButton, type Tone } from '../parts.tsx'
import { spreadOf } from './ring.tsx'

interface MemberProps {
  readonly member: Member
  readonly group: RaftGroup
  readonly now: Overview
}

const faultStates = { kill: 'killed', pause: 'paused', cut: 'cut off', restore: '' }
const roleTones: Readonly<Record<string, Tone>> = {
  leader: 'gold',
  follower: 'quiet',
  unreachable: 'bad',
  isolated: 'bad',
  halted: 'bad',
  stalled: 'bad',
  quarantined: 'bad'
}

export function RaftGroupCard({
  group,
  now
}: {
  readonly group: RaftGroup
  readonly now: Overview
}) {
  const { id, state, term, slots, users, messagesPerSecond, members } = group
  const isSet = id !== ''
  const title = (
    <>
      <span class="swatch" style={{ color: isSet ? colourOf(id) : 'var(--soft)' }} />
      {isSet ? `Set ${id}` : 'Arbiters'}
    </>
  )
  const figures = [
    counted(slots, 'slot'),
    counted(users, 'user'),
    `${number(messagesPerSecond)} messages/s`
  ]
  const note = (
    <>
      {state !== 'active' && (
        <Badge tone={state === 'draining' ? 'warn' : 'bad'}>
          {state === 'unavailable' ? 'no leader' : state}
        </Badge>
      )}{' '}
      {[...(isSet ? figures : []), `term ${term}`].join(' · ')}
    </>
  )
  const tools = isSet && now.sets.length > 1 && (
    <>
      {state === 'draining' && (
        <ActionButton action={{ do: 'add-set', set: id }}>Keep this set</ActionButton>
      )}
      <ActionButton
        action={{ do: 'remove-set', set: id }}
        class="button plain"
        label={`Remove set ${id}`}
      >
        Remove
      </ActionButton>
    </>
  )
  return (
    <Card title={title} note={note} tools={tools} class="group">
      <table>
        <thead>
          <tr>
            <th scope="col" class="node">
              Node
            </th>
            <th scope="col" class="role">
              Replica
            </th>
            <th scope="col" class="lag numeric">
              Lag
            </th>
            <th scope="col" class="services">
              {isSet ? 'Gateways and logics' : 'Services'}
            </th>
            <th scope="col" class="epoch">
              Epoch
            </th>
            <th scope="col" class={`buttons ${now.lab && mayAct.value ? 'many' : ''}`}>
              <span class="for-screen-readers">Actions</span>
            </th>
          </tr>
        </thead>
        <tbody>
          {members.map(member => (
            <MemberRow key={member.node} member={member} group={group} now={now} />
          ))}
        </tbody>
      </table>
      {group.comparison && (
        <p class="note">
          Rows: {group.comparison.replicas}. <a href="#alerts">Last comparison</a>
        </p>
      )}
    </Card>
  )
}

function MemberRow(props: MemberProps) {
  const { member, now } = props
  const [isOpen, setOpen] = useState(false)
  const node = now.nodes.find(({ id }) => id === member.node)
  const fault = now.lab?.faults[member.node]
  const isDown = node === undefined || node.state === 'unreachable'
  const role = member.replica?.role ?? (isDown ? 'unreachable' : undefined)
  return (
    <tr class={isDown || fault ? 'down' : undefined}>
      <th scope="row" class="node">
        {member.node}
      </th>
      <td class="role">
        {fault ? (
          <Badge tone="bad">{faultStates[fault]}</Badge>
        ) : (
          role && (
            <Badge key={role} tone={roleTones[role] ?? 'warn'}>
              {role.replace('preCandidate', 'candidate')}
            </Badge>
          )
        )}
      </td>
      <td class="lag numeric">{member.replica?.lag == null ? '' : number(member.replica.lag)}</td>
      <td class="services">
        <Services member={member} node={node} />
      </td>
      <td class="epoch">{!isDown && <Epoch node={node} now={now} />}</td>
      <td class="buttons">
        <div>
          {now.lab && mayAct.value && now.nodes.length > 1 && (
            <FaultButtons node={member.node} isOut={isDown || fault !== undefined} now={now} />
          )}
          <IconButton
            icon="more"
            label={`Details of ${member.node}`}
            onClick={() => setOpen(true)}
          />
        </div>
        {isOpen && <MemberDialog {...props} node={node} onClose={() => setOpen(false)} />}
      </td>
    </tr>
  )
}

function Services({
  member,
  node
}: {
  readonly member: Member
  readonly node: ClusterNode | undefined
}) {
  return (
    <div class="chips">
      {member.gateways.map(gateway => (
        <span key={gateway.id} class={`chip ${gateway.state}`} title={gatewayText(gateway)}>
          {gateway.id}{' '}
          <b>{gateway.state === 'unreachable' ? 'down' : number(gateway.connections)}</b>
          {!['up', 'unreachable'].includes(gateway.state) && ` ${gateway.state}`}
        </span>
      ))}
      {member.logics.map(({ id, state }) => (
        <span key={id} class={`chip ${state}`} title={`Logic ${id}: ${state}`}>
          {id}
        </span>
      ))}
      {node?.services.map(name => (
        <span key={name} class="chip">
          {name}
        </span>
      ))}
    </div>
  )
}

function gatewayText({ id, state, connections, protocols }: Gateway): string {
  return `Gateway ${id}: ${state}, ${counted(connections, 'connection')}, ${protocols.join(', ')}`
}

function Epoch({ node, now }: { readonly node: ClusterNode; readonly now: Overview }) {
  const { epoch, afterMs } = spreadOf(now)
  const ms = afterMs.get(node.id)
  if (node.epoch < epoch) return <span class="note">{node.epoch} …</span>
  return (
    <span key={epoch} class="arrived" title="The time after the first node got this table">
      {epoch} {ms !== undefined && ms < 10_000 && <span class="note">+{duration(ms)}</span>}
    </span>
  )
}

function FaultButtons({
  node,
  isOut,
  now
}: {
  readonly node: string
  readonly isOut: boolean
  readonly now: Overview
}) {
  if (isOut) {
    return (
      <ActionButton
        action={{ do: 'restore', node }}
        label={`Restore ${node}`}
        class="button primary"
        onClick={act}
      >
        Restore
      </ActionButton>
    )
  }
  // One fault in a demo cluster is harmless. A second one may stop a set.
  const isHarmless =
    greeting.value?.signIn === 'demo' &&
    now.verdict.level === 'safe' &&
    Object.keys(now.lab!.faults).length === 0
  const inject = (fault: Fault) => () => (isHarmless ? act : ask)({ do: fault, node })
  return (
    <>
      <IconButton icon="kill" label={`Kill ${node}`} onClick={inject('kill')} />
      <IconButton icon="pause" label={`Pause ${node}`} onClick={inject('pause')} />
      {now.lab!.canCut && (
        <IconButton icon="cut" label={`Cut off ${node}`} onClick={inject('cut')} />
      )}
    </>
  )
}

function MemberDialog(
  props: MemberProps & { readonly node: ClusterNode | undefined; onClose(): void }
) {
  const { member, group, node, onClose } = props
  const { replica, gateways, logics } = member
  const plan: typeof ask = action => {
    onClose()
    ask(action)
  }
  return (
    <Dialog title={`Node ${member.node}`} onClose={onClose}>
      <Facts
        facts={[
          ['State', `${node?.state ?? 'unknown'}${node?.isDrained ? ' (drained)' : ''}`],
          ['Zone', node?.zone || 'unknown'],
          ['Version', node?.version || 'unknown'],
          ['Epoch', node?.epoch || 'unknown'],
          ['Memory', node?.rssBytes ? bytes(node.rssBytes) : 'unknown']
        ]}
      />
      <ul class="roles">
        {replica && (
          <li>
            Replica {replica.id}: {replica.role}
            {replica.lag !== null && `, ${number(replica.lag)} behind`}
            {replica.role === 'follower' && (
              <ActionButton
                action={{ do: 'lead', set: group.id, replica: replica.id }}
                onClick={plan}
              >
                Make leader
              </ActionButton>
            )}
          </li>
        )}
        {gateways.map(gateway => (
          <li key={gateway.id}>
            {gatewayText(gateway)}
            {gateway.state !== 'unreachable' && (
              <ActionButton
                action={{
                  do: gateway.state === 'draining' ? 'undrain' : 'drain',
                  gateway: gateway.id
                }}
                onClick={plan}
              >
                {gateway.state === 'draining' ? 'Stop draining' : 'Drain'}
              </ActionButton>
            )}
          </li>
        ))}
        {[...logics.map(({ id, state }) => `Logic ${id}: ${state}`), ...(node?.services ?? [])].map(
          text => (
            <li key={text}>{text}</li>
          )
        )}
      </ul>
      <footer>
        <button type="button" class="button" onClick={onClose}>
          Close
        </button>
      </footer>
    </Dialog>
  )
}
