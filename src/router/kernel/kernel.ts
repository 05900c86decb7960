import type { EndpointId } from '@ringset/protocol'
import { ChannelReceiver } from './leader/channels/channel-receiver.ts'
import { ChannelSender } from './leader/channels/channel-sender.ts'
import { CopyBarrier } from './leader/channels/copy-barrier.ts'
import { GapPuller } from './leader/channels/gap-puller.ts'
import { BranchStart } from './leader/fence/branch-start.ts'
import { Fence } from './leader/fence/fence.ts'
import type { WarmUp } from './leader/fence/warm-up.ts'
import { Witness } from './leader/fence/witness.ts'
import { takeInitialSlots } from './leader/initial-ownership.ts'
import type { BalanceOptions } from './leader/leader-balancer.ts'
import { LeaderBalancer } from './leader/leader-balancer.ts'
import type { HandlerTable } from './leader/requests/handler.ts'
import { Reads } from './leader/requests/reads.ts'
import { SequenceAllocator, sequenceHandler } from './leader/requests/sequence-allocator.ts'
import { Writes } from './leader/requests/writes.ts'
import { Signal } from './leader/tasks.ts'
import type { KernelTerm } from './leader/term.ts'
import { TimeCuts } from './leader/time-cuts.ts'
import type { Leader, RouterModule } from './module.ts'
import { dropCopies } from './moves/recovery/copy-dropper.ts'
import { resumeSet } from './moves/recovery/set-resumption.ts'
import { divideSlots } from './moves/slot-divider.ts'
import { SlotMover } from './moves/slot-mover.ts'
import { amendArchived, append, appendKeyed, appendWide } from './state/commands/append.ts'
import { channelCommands } from './state/commands/channel-commands.ts'
import { recoveryCommands } from './state/commands/recovery-commands.ts'
import { sequenceCommands } from './state/commands/sequence-commands.ts'
import { slotCommands } from './state/commands/slot-commands.ts'
import { dropCommands } from './state/fence/drop-commands.ts'
import { fenceCommands } from './state/fence/fence-commands.ts'
import { resumeCommands } from './state/fence/resume-commands.ts'
import type { KernelListener, KernelState } from './state/kernel-state.ts'
import { streamingCommands } from './state/moves/streaming-commands.ts'
import { divisionCommands } from './state/splits/division-commands.ts'

/** What the process gives the kernel's own parts. */
export interface KernelPorts extends KernelTerm {
  readonly handlers: HandlerTable
  readonly warmUp: WarmUp
  readonly balance: BalanceOptions | undefined
  arbiters(): readonly EndpointId[]
  /** Whether an arbiter that could complete a move is reachable. */
  arbiterReachable(): boolean
  /** Whether the set is lost, and this replica provides its remaining data. */
  survives(): boolean
}

/** The kernel's commands and leader. Its tables are those of `KernelState`. */
export const kernel = {
  commands: {
    append,
    amendArchived,
    appendKeyed,
    appendWide,
    ...channelCommands,
    ...sequenceCommands,
    ...slotCommands,
    ...streamingCommands,
    ...divisionCommands,
    ...fenceCommands,
    ...resumeCommands,
    ...dropCommands,
    ...recoveryCommands
  },

  leader(term: KernelPorts) {
    const { warmUp, arbiters } = term
    const reads = new Reads(term)
    const writes = new Writes(term, term.handlers)
    const sequences = new SequenceAllocator(term)

    const branchStart = new BranchStart(term, warmUp)
    const fence = new Fence(term, { branchStart, warmUp }, arbiters)
    const witness = new Witness(term)

    const sender = new ChannelSender(term, { fence, witness })
    const receiver = new ChannelReceiver(term, { fence, witness })
    const puller = new GapPuller(term)
    const barrier = new CopyBarrier(term, sender, puller)
    const timeCuts = new TimeCuts(term)

    const withFence = { ...term, fence, dropBegun: new Signal() }
    const mover = new SlotMover(withFence, puller)
    return {
      parts: [
        // Its command is the first of the term.
        branchStart,
        fence,
        reads,
        sequences,
        sender,
        receiver,
        barrier,
        puller,
        mover
      ],
      tasks: [
        { run: () => takeInitialSlots(term), ignoresFence: true },
        { run: () => resumeSet(withFence), ignoresFence: true },
        { run: () => dropCopies(term, withFence.dropBegun), ignoresFence: true },
        { run: () => divideSlots(term, mover.holds) },
        new LeaderBalancer(term, term.balance),
        ...mover.tasks
      ],
      handlers: { SEQUENCE: sequenceHandler(term, sequences) },
      packets: {
        CHANNEL: (from, received) => receiver.onChannel(from, received),
        CHANNEL_END: (from, received) => barrier.onQuestion(from, received),
        TIME_FLOOR: (from, received) => timeCuts.onRequest(from, received),
        WITNESS: (from, received) => witness.onQuestion(from, received),
        SLOT_READ: (from, received) => mover.source.onRead(from, received)
      },
      on: term.isLeading
        ? {
            queued: (targetSet, position, session, message) =>
              sender.queued(targetSet, position, session, message)
          }
        : {},
      shares: { reads, writes, fence, sender, barrier, timeCuts, mover }
    } satisfies Leader<KernelListener>
  }
} satisfies RouterModule<KernelState, KernelPorts>

/** The kernel's parts that the rest of the router uses. */
export type KernelShares = ReturnType<typeof kernel.leader>['shares']
