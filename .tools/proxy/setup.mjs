import { installTools } from './install.ts'

export const setup = () => installTools()
