// Takes a lock from Go, through cgo and the C library (docs/use/c.md).
//
//	go run examples/go/main.go tenure://127.0.0.1:7400
package main

/*
#cgo pkg-config: tenure-c
#include <stdlib.h>
#include <tenure/c.h>
*/
import "C"

import (
	"errors"
	"fmt"
	"log"
	"os"
	"unsafe"
)

// withSlice lends text to C. The library copies what it keeps.
func withSlice(text string, use func(C.tenure_slice)) {
	data := C.CString(text)
	defer C.free(unsafe.Pointer(data))
	use(C.tenure_slice{data: data, size: C.size_t(len(text))})
}

// errorOf frees the library's error, and returns it as one of Go.
func errorOf(failure *C.tenure_error) error {
	if failure == nil {
		return nil
	}
	defer C.tenure_error_free(failure)
	return errors.New(C.GoString(C.tenure_error_message(failure).data))
}

// withLock runs work under the lock. It also fails if the lock was lost meanwhile.
func withLock(coordinator *C.tenure_coordinator, name string, work func(token uint64)) error {
	var options C.tenure_lock_options
	C.tenure_lock_options_init(&options, C.sizeof_tenure_lock_options)
	options.wait_ms = 5000
	var guard *C.tenure_guard
	var failure *C.tenure_error
	withSlice(name, func(name C.tenure_slice) { C.tenure_lock(coordinator, name, &options, &guard, &failure) })
	if guard != nil {
		defer C.tenure_guard_free(guard)
		work(uint64(C.tenure_guard_token(guard)))
		C.tenure_guard_check(guard, &failure)
	}
	return errorOf(failure)
}

func run(uri string) error {
	var coordinator *C.tenure_coordinator
	var failure *C.tenure_error
	withSlice(uri, func(uri C.tenure_slice) { C.tenure_open(uri, nil, &coordinator, &failure) })
	if coordinator == nil {
		return errorOf(failure)
	}
	defer C.tenure_coordinator_free(coordinator)
	return withLock(coordinator, "printer/3", func(token uint64) { fmt.Println("printing with token", token) })
}

func main() {
	if len(os.Args) != 2 {
		log.Fatal("give the cluster's address, such as tenure://127.0.0.1:7400")
	}
	if err := run(os.Args[1]); err != nil {
		log.Fatal(err)
	}
}
