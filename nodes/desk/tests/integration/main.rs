//! Integration tests of the web server and its pages.
//!
//! The tests share one executable, because each additional one has to be compiled and linked.

mod web_server;
