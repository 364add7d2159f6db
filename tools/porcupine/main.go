// Judges histories of partitions with Porcupine: go run . FILE...
// The exit code is 0 if all are linearizable, 1 if not, and 2 if a file can't be judged. docs/operating/chaos.md has the format.
package main

import (
	"fmt"
	"os"
	"time"

	"github.com/anishathalye/porcupine"
)

func main() {
	if len(os.Args) < 2 {
		fmt.Println("name the histories to judge, such as history/partition-0.jsonl")
		os.Exit(2)
	}
	worst := 0
	for _, path := range os.Args[1:] {
		code, verdict := judge(path)
		fmt.Printf("%s: %s\n", path, verdict)
		worst = max(worst, code)
	}
	os.Exit(worst)
}

func judge(path string) (int, string) {
	history, err := readHistory(path)
	if err != nil {
		return 2, err.Error()
	}
	for _, window := range windowsOf(withOutcomes(history)) {
		model := logFrom(window.start)
		result := porcupine.CheckOperationsTimeout(model, window.operations, time.Minute)
		if result == porcupine.Ok {
			continue
		}
		where := fmt.Sprintf("offsets %d to %d", window.start, window.start+windowSize-1)
		if result == porcupine.Unknown {
			return 2, "no verdict within a minute for " + where
		}
		_, info := porcupine.CheckOperationsVerbose(model, window.operations, time.Minute)
		if porcupine.VisualizePath(model, info, path+".html") == nil {
			where += "; see " + path + ".html"
		}
		return 1, "NOT linearizable at " + where
	}
	if !endsWithWholeRead(history) {
		return 2, "incomplete: it must end with a read of the whole partition"
	}
	return 0, fmt.Sprintf("linearizable, %d operations", len(history))
}
