#pragma once

namespace syncline {

// Gives a Windows process what a Linux process has: arguments and console in UTF-8, output without
// translated line ends, and sockets. Call it first in main().
#ifdef _WIN32
void prepare_process(int& argc, char**& argv);
#else
inline void prepare_process(int&, char**&) {}
#endif

}  // namespace syncline
