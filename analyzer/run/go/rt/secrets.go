// Notes in the trace that the program may hold secrets. A replay for a report then conceals its texts.

package rt

// secretsKey is the metadata that analyzer/run/src/launcher/detailed.rs reads.
const secretsKey = "private_values"

// mayHoldSecrets is only read in a simulation.
var mayHoldSecrets bool

// noteSecrets is called when the program reads its environment or has arguments, and when it redacts a value.
func noteSecrets() {
	if !isSimulated || mayHoldSecrets {
		return
	}
	mayHoldSecrets = true
	rec.Lock()
	defer rec.Unlock()
	if rec.open {
		rec.meta(secretsKey, true)
	}
}
