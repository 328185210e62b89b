self.onmessage=({data:[e,s]})=>setTimeout(()=>self.postMessage(e),s);
