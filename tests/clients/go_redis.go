// SPDX-License-Identifier: GPL-2.0-or-later
// The equivalent of redis_py for go-redis: go_redis MASTER_NAME PASSWORD_FILE KEY SENTINEL...
package main

import (
	"fmt"
	"log"
	"os"
	"regexp"
	"strings"
	"time"

	"gopkg.in/redis.v5"
)

var server = regexp.MustCompile(`laddr=(\S+)`)

// The pipeline keeps SET, WAIT and CLIENT INFO on the same connection.
func write(primary *redis.Client, key string, number int) string {
	pipeline := primary.Pipeline()
	defer pipeline.Close()
	pipeline.Set(fmt.Sprintf("%s:%d", key, number), number, 0)
	replicas := redis.NewIntCmd("wait", 1, 500)
	info := redis.NewStringCmd("client", "info")
	pipeline.Process(replicas)
	pipeline.Process(info)
	if _, err := pipeline.Exec(); err != nil {
		return "- " + strings.Join(strings.Fields(err.Error()), " ")
	}
	return fmt.Sprintf("%s %d", server.FindStringSubmatch(info.Val())[1], replicas.Val())
}

func now() float64 {
	return float64(time.Now().UnixMicro()) / 1e6
}

func main() {
	password, err := os.ReadFile(os.Args[2])
	if err != nil {
		log.Fatal(err)
	}
	primary := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName:    os.Args[1],
		Password:      strings.SplitN(string(password), "\n", 2)[0],
		SentinelAddrs: os.Args[4:],
	})
	for number := 1; ; number++ {
		sent := now()
		what := write(primary, os.Args[3], number)
		fmt.Printf("%.6f %.6f %s\n", sent, now(), what)
		time.Sleep(20 * time.Millisecond)
	}
}
