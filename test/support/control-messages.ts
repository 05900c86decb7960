import type { NodeObservation, NodeStatus } from '@ringset/control/interface'
import { StatusResponseSchema, WatchResponseSchema } from '@ringset/net/proto/control'
import { decodePlain, encodePlain } from '@ringset/net/rpc'

type Part<T> = T extends readonly (infer Item)[]
  ? readonly Part<Item>[]
  : T extends object
    ? { readonly [K in keyof T]?: Part<T[K]> | undefined }
    : T

/** A status as a client receives it. The other fields have their defaults. */
export const statusWith = (fields: Part<NodeStatus>): NodeStatus =>
  decodePlain(StatusResponseSchema, encodePlain(StatusResponseSchema, fields))

export const observationWith = (fields: Part<NodeObservation>): NodeObservation =>
  decodePlain(WatchResponseSchema, encodePlain(WatchResponseSchema, fields))
