// Made from nodes/desk/pages by `make bundle`.
self.onmessage=({data:[e,s]})=>setTimeout(()=>self.postMessage(e),s);
