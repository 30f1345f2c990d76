// Lets a program write the message of a failed Require (require.h) in the format of its log.
#ifndef TENURE_BASE_ASSERTION_WRITER_H_
#define TENURE_BASE_ASSERTION_WRITER_H_

namespace tenure {

// `write` gets one line without a newline, on the thread that failed. It must write the line before
// it returns, because the process then aborts. Thread-safe.
void SetAssertionWriter(void (*write)(const char* message));

}  // namespace tenure

#endif  // TENURE_BASE_ASSERTION_WRITER_H_
