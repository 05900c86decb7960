/** The interface between a node and its features. */

export type { LocalRouter, NodeContext } from '../host/node-context.ts'
export type { FeatureError, NodeFeature, Translator } from '../host/node-feature.ts'
