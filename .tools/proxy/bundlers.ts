export { nodeResolve } from '@rollup/plugin-node-resolve'
export { type RollupLog, rollup } from 'rollup'
export { default as webpack } from 'webpack'
