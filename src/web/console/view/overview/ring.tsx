import type { Member, Overview, RaftGroup, Ring } from '@ringset/operations/console-api'
import { useMemo, useRef } from 'preact/hooks'
import { colourOf } from '../../model/cluster.ts'
import { counted, duration } from '../../model/format.ts'

/** Radii, from the outside in. */
const slotsOuter = 203
const slotsInner = 167
const shareRadius = 157
const replicaRadius = 130
const nameRadius = 98
/** Angles are in turns, clockwise from the top. */
const leastTurns = 0.1
const gapTurns = 0.012
const replicaTurns = 0.036
const shownMoves = 64
/** The maximum number of sets for which each set's slots get a separate lane. */
const lanesMax = 6
/** The pulses that show the arrival of a table are slowed down by this factor. */
const slowMotion = 20

interface Sector {
  readonly set: RaftGroup
  readonly from: number
  readonly size: number
}

function point(radius: number, turns: number): string {
  const angle = 2 * Math.PI * turns
  return `${(radius * Math.sin(angle)).toFixed(2)} ${(-radius * Math.cos(angle)).toFixed(2)}`
}

/** The inner and outer radius of a set's lane. */
function laneOf(set: string, sectors: readonly Sector[]): readonly [number, number] {
  const lanes = sectors.length <= lanesMax ? sectors.length : 1
  const width = (slotsOuter - slotsInner) / lanes
  const lane =
    Math.max(
      0,
      sectors.findIndex(sector => sector.set.id === set)
    ) % lanes
  return [slotsInner + lane * width + 1, slotsInner + (lane + 1) * width - 1]
}

function band(from: number, to: number, [inner, outer]: readonly [number, number]): string {
  const end = Math.min(to, from + 0.9999)
  const large = to - from > 0.5 ? 1 : 0
  const outside = `M${point(outer, from)}A${outer} ${outer} 0 ${large} 1 ${point(outer, end)}`
  return `${outside}L${point(inner, end)}A${inner} ${inner} 0 ${large} 0 ${point(inner, from)}Z`
}

/** Assigns each set a sector. Even a set without slots gets room for its replicas. */
function sectorsOf(sets: readonly RaftGroup[], slotCount: number): Sector[] {
  const sizes = sets.map(({ slots }) =>
    Math.max(slots / slotCount, Math.min(leastTurns, 0.5 / sets.length))
  )
  const total = sizes.reduce((sum, size) => sum + size, 0)
  let from = 0
  return sets.map((set, i) => {
    const sector = { set, from, size: sizes[i]! / total }
    from += sector.size
    return sector
  })
}

/** Returns, for each node, how long after the first node it received the newest table. */
export function spreadOf({ nodes }: Overview): { epoch: number; afterMs: Map<string, number> } {
  const epoch = Math.max(...nodes.map(node => node.epoch))
  const reached = nodes.filter(node => node.epoch === epoch && node.adoptedAtMs > 0)
  const firstMs = Math.min(...reached.map(node => node.adoptedAtMs))
  return { epoch, afterMs: new Map(reached.map(node => [node.id, node.adoptedAtMs - firstMs])) }
}

export function RingView({ ring, now }: { readonly ring: Ring; readonly now: Overview }) {
  const sectors = sectorsOf(now.sets, ring.slotCount)
  const spread = spreadOf(now)
  const shares = now.sets.map(({ id, slots }) => `${id} has ${slots}`).join(', ')
  const reached = now.nodes.filter(({ epoch }) => epoch === spread.epoch).length
  const tookMs = Math.max(0, ...spread.afterMs.values())
  return (
    <figure class="ring">
      <svg
        viewBox="-214 -214 428 428"
        role="img"
        aria-label={`Of ${ring.slotCount} slots, ${shares}.`}
      >
        <Slots ring={ring} sectors={sectors} />
        <circle key={spread.epoch} class="wave" r={shareRadius} />
        {sectors.map(sector => (
          <SetSector key={sector.set.id} sector={sector} now={now} />
        ))}
        <text class="caption" y="-30">
          table epoch
        </text>
        <text class="epoch" y="12">
          {spread.epoch}
        </text>
        <Replicas
          group={now.arbiters}
          now={now}
          place={offset => `translate(${offset * 24}px, 38px) scale(0.8)`}
        />
      </svg>
      <figcaption class="note">
        <p class="legend">
          <span class="slot">slot</span>
          <span class="arc">share of a set</span>
          <span>replica</span>
          <span class="leader">leader</span>
          <span class="arbiter">arbiter</span>
        </p>
        {ring.moves.length > 0
          ? `${counted(ring.moves.length, 'slot')} moving`
          : counted(ring.slotCount, 'slot')}
        {` · epoch ${spread.epoch} has reached ${reached} of ${now.nodes.length} nodes`}
        {tookMs > 0 && tookMs < 10_000 && ` in ${duration(tookMs)}`}
      </figcaption>
    </figure>
  )
}

function Slots({ ring, sectors }: { readonly ring: Ring; readonly sectors: readonly Sector[] }) {
  const { slotCount } = ring
  const formerOwners = useRef<readonly string[]>([])
  const { paths, moves } = useMemo(() => {
    const paths = new Map<string, string>()
    const owners = ring.runs.flatMap(([count, set]) => Array<string>(count).fill(set))
    let first = 0
    for (const [count, set] of ring.runs) {
      paths.set(
        set,
        (paths.get(set) ?? '') +
          band(first / slotCount, (first + count) / slotCount, laneOf(set, sectors))
      )
      first += count
    }
    // Compare slot owners, because most moves start and finish between two page updates.
    const arrived = owners.flatMap((set, slot) =>
      (formerOwners.current[slot] ?? set) === set ? [] : [[slot, set] as const]
    )
    formerOwners.current = owners
    return { paths, moves: [...ring.moves, ...arrived].slice(0, shownMoves) }
  }, [ring, sectors.length])
  return (
    <>
      {sectors.map(({ set: { id, leader } }) => (
        <path
          key={id}
          class={`slots ${leader ? '' : 'stalled'}`}
          d={paths.get(id)}
          style={{ color: colourOf(id) }}
        />
      ))}
      {sectors.slice(0, lanesMax).map(({ set: { id } }) => (
        <path
          key={id}
          class="lane"
          d={band(0, 1, laneOf(id, sectors))}
          style={{ color: colourOf(id) }}
        />
      ))}
      {moves.map(([slot, to], i) => {
        const sector = sectors.find(({ set }) => set.id === to)
        const turns = (slot + 0.5) / slotCount
        const half = Math.max(0.5 / slotCount, 0.001)
        const target = sector ? sector.from + sector.size / 2 : turns
        const way = `M${point(slotsInner, turns)}Q0 0 ${point(nameRadius - 20, target)}`
        return (
          <g
            key={slot}
            class={`move ${i < ring.moves.length ? '' : 'arrived'}`}
            style={{ color: colourOf(to) }}
          >
            <path class="slot" d={band(turns - half, turns + half, [slotsInner, slotsOuter + 9])} />
            <path class="way" d={way} pathLength={1} />
          </g>
        )
      })}
    </>
  )
}

function SetSector({ sector, now }: { readonly sector: Sector; readonly now: Overview }) {
  const { set, from, size } = sector
  const middle = from + size / 2
  const gap = size < 1 ? Math.min(gapTurns, size / 2) : 0
  const step = Math.min(replicaTurns, size / (set.members.length + 0.5))
  const at = (radius: number, turns: number): string =>
    `rotate(${turns}turn) translateY(${-radius}px) rotate(${-turns}turn)`
  return (
    <g style={{ color: colourOf(set.id) }}>
      <circle
        class="share"
        r={shareRadius}
        pathLength={1}
        style={{
          strokeDasharray: `${size - gap} 1`,
          transform: `rotate(${from + gap / 2 - 0.25}turn)`
        }}
      />
      {size > 0.04 && (
        <>
          <text class="name" y="5" style={{ transform: at(nameRadius, middle) }}>
            {set.id.length > 8 ? `${set.id.slice(0, 7)}…` : set.id}
          </text>
          <Replicas
            group={set}
            now={now}
            place={offset =>
              `${at(replicaRadius, middle + offset * step)} scale(${step / replicaTurns})`
            }
          />
        </>
      )}
    </g>
  )
}

/** @param place returns the transform for an offset from the centre, measured in replicas. */
function Replicas(props: {
  readonly group: RaftGroup
  readonly now: Overview
  place(offset: number): string
}) {
  const { group, now, place } = props
  const members = group.members.filter(({ replica }) => replica !== null)
  const { epoch, afterMs } = spreadOf(now)
  const transformOf = (i: number) => ({ transform: place(i - (members.length - 1) / 2) })
  const leader = members.findIndex(member => member.node === group.leader && !isOut(member, now))
  // The marker stays at the former leader during an election, and then slides to the new one.
  const marked = useRef(0)
  if (leader >= 0) marked.current = leader
  return (
    <>
      {members.map((member, i) => (
        <g
          key={member.node}
          class={`replica ${isOut(member, now) ? 'out' : ''}`}
          style={transformOf(i)}
        >
          <title>{`${member.node}: ${member.replica!.role}`}</title>
          {afterMs.has(member.node) && (
            <circle
              key={epoch}
              class="pulse"
              r="8"
              style={{
                animationDelay: `${Math.min(300, slowMotion * afterMs.get(member.node)!)}ms`
              }}
            />
          )}
          <circle class="dot" r="7" />
          {isOut(member, now) && <path d="M-3-3l6 6m0-6l-6 6" />}
        </g>
      ))}
      <g class={`crown ${leader < 0 ? 'vacant' : ''}`} style={transformOf(marked.current)}>
        <circle r="11.5" />
      </g>
    </>
  )
}

function isOut({ node, replica }: Member, { lab }: Overview): boolean {
  return ['unreachable', 'isolated'].includes(replica!.role) || lab?.faults[node] !== undefined
}
