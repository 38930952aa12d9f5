package supervisor

import (
	"time"

	"github.com/prometheus/procfs"
)

// usage returns a process's CPU time and resident memory in bytes, from the proc file system at mount.
func usage(mount string, pid int) (cpu time.Duration, rss int64, err error) {
	fs, err := procfs.NewFS(mount)
	if err != nil {
		return 0, 0, err
	}
	proc, err := fs.Proc(pid)
	if err != nil {
		return 0, 0, err
	}
	stat, err := proc.Stat()
	return time.Duration(stat.CPUTime() * float64(time.Second)).Round(time.Millisecond), int64(stat.ResidentMemory()), err
}
