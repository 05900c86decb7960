/** Loops the notes until the returned function is called. Silent while the browser blocks audio. */
export function repeatTones(notesHz: readonly number[], noteSeconds: number): () => void {
  const context = new AudioContext()
  const play = (): void => {
    for (const [i, frequency] of notesHz.entries()) {
      const start = context.currentTime + i * noteSeconds
      const oscillator = new OscillatorNode(context, { frequency })
      const volume = new GainNode(context)
      volume.gain
        .setValueAtTime(0.15, start)
        .exponentialRampToValueAtTime(0.005, start + noteSeconds)
      oscillator.connect(volume).connect(context.destination)
      oscillator.start(start)
      oscillator.stop(start + noteSeconds)
    }
  }
  play()
  const timer = setInterval(() => context.state === 'running' && play(), 3_000)
  return () => {
    clearInterval(timer)
    void context.close()
  }
}
